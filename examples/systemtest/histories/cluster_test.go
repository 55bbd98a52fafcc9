package histories_test

import (
	"fmt"
	"io"
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/examples/internal/campaign"
	"github.com/sheaf-go/sheaf/internal/testkit/proctest"
)

const members = 3

func numberOf(instance string) int { return int(instance[1] - '0') }

// ports is the first of the ports of a cluster.
type ports int

func (p ports) service(member int) string   { return proctest.Address(int(p) + member) }
func (p ports) transport(member int) string { return proctest.Address(int(p) + members + member) }
func (p ports) link(from, to int) string    { return proctest.Address(int(p) + (2+from)*members + to) }

// cluster is an elastic one whose connections pass through the test. Gossip does not.
type cluster struct {
	*campaign.Elastic
	at      ports
	cutOff  [members]atomic.Bool
	copiers sync.WaitGroup
}

func startCluster(t *testing.T, change func(*backend.Config)) *cluster {
	c := &cluster{at: ports(proctest.FreePorts(t, (2+members)*members))}
	t.Cleanup(c.copiers.Wait)
	for from := range members {
		for to := range members {
			c.link(t, from, to)
		}
	}
	c.Elastic = campaign.StartElasticWith(t, func(config *backend.Config) {
		config.Cluster.Listen = c.at.transport(numberOf(config.InstanceID))
		config.VnodeCapacity = 12
		change(config)
	}, fmt.Sprint(c.at))
	return c
}

// link passes on the connections that one member dials to another, until the test ends.
func (c *cluster) link(t *testing.T, from, to int) {
	ctx := t.Context()
	listener, err := new(net.ListenConfig).Listen(ctx, "tcp", c.at.link(from, to))
	must(t, err)
	t.Cleanup(func() { _ = listener.Close() })
	awaitLink := func() {
		for ctx.Err() == nil && (c.cutOff[from].Load() || c.cutOff[to].Load()) {
			<-time.After(20 * time.Millisecond)
		}
	}
	c.copiers.Go(func() {
		for {
			near, err := listener.Accept()
			if err != nil {
				return
			}
			far, err := new(net.Dialer).DialContext(ctx, "tcp", c.at.transport(to))
			if err != nil {
				_ = near.Close()
				continue
			}
			c.copiers.Go(func() { pass(near, far, awaitLink) })
			c.copiers.Go(func() { pass(far, near, awaitLink) })
		}
	})
}

// pass copies one direction. Over a cut link neither bytes nor the end arrive, until it is mended.
func pass(from io.Reader, to io.WriteCloser, awaitLink func()) {
	defer func() { _ = to.Close() }()
	for data := make([]byte, 32<<10); ; {
		n, ended := from.Read(data)
		awaitLink()
		if _, err := to.Write(data[:n]); err != nil || ended != nil {
			return
		}
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
