//go:build slow

package natsjs_test

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/connect/natsjs"
	"github.com/sheaf-go/sheaf/internal/testkit/connecttest"
	"github.com/sheaf-go/sheaf/internal/testkit/proctest"
	"github.com/sheaf-go/sheaf/internal/testkit/slowtest"
)

// cluster is a bed with three servers.
type cluster struct {
	*bed
	servers [3]*server.Server
	routes  []string
	ports   []int
}

func newCluster(t *testing.T, stream jetstream.StreamConfig) *cluster {
	c := &cluster{bed: &bed{App: connecttest.NewApp(t), dir: t.TempDir()}}
	c.ports, c.routes = freeRoutes(t)
	for i := range c.servers {
		c.start(i)
		t.Cleanup(func() { c.stop(i) })
	}
	c.connect()
	c.createWith(stream)
	return c
}

// freeRoutes returns a port and its URL for each of three servers.
func freeRoutes(t *testing.T) (ports []int, routes []string) {
	t.Helper()
	for range 3 {
		port := proctest.FreePorts(t, 1)
		ports = append(ports, port)
		routes = append(routes, "nats://"+proctest.Address(port))
	}
	return ports, routes
}

func (c *cluster) start(i int) {
	c.servers[i] = c.serve(&server.Options{
		ServerName: fmt.Sprint("n", i), StoreDir: fmt.Sprint(c.dir, "/", i), Routes: server.RoutesFromStr(strings.Join(c.routes, ",")),
		Cluster: server.ClusterOpts{Name: "test", Host: "127.0.0.1", Port: c.ports[i]},
	})
	c.address.Store(new(c.servers[i].Addr().String()))
}

func (c *cluster) stop(i int) {
	c.servers[i].Shutdown()
	c.servers[i].WaitForShutdown()
}

// awaitReplicas waits until all replicas have the messages up to a sequence number.
func (c *cluster) awaitReplicas(want int, last uint64) {
	c.retry(func(context.Context) error {
		var ends []uint64
		for _, s := range c.servers {
			info, err := s.Jsz(&server.JSzOptions{Accounts: true, Streams: true})
			c.Must(err)
			for _, account := range info.AccountDetails {
				for _, stream := range account.Streams {
					if stream.Name == "S" {
						ends = append(ends, stream.State.LastSeq)
					}
				}
			}
		}
		if !slices.Equal(ends, slices.Repeat([]uint64{last}, want)) {
			return fmt.Errorf("the replicas end at %v, want %d that end at %d", ends, want, last)
		}
		return nil
	})
}

// inClusters runs a test on each kind of stream that the sink treats differently in a cluster.
func inClusters(t *testing.T, test func(*cluster, jetstream.StreamConfig)) {
	for name, stream := range map[string]jetstream.StreamConfig{
		"three replicas": {Replicas: 3},
		"atomic batches": {Replicas: 3, AllowAtomicPublish: true},
		"one replica":    {Replicas: 1},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			test(newCluster(t, stream), stream)
		})
	}
}

func TestReplicasSurviveAStrangerAndAnOldWriter(t *testing.T) {
	t.Parallel()
	inClusters(t, func(c *cluster, stream jetstream.StreamConfig) {
		published, err := c.js.Conn().SubscribeSync("s.n")
		c.Must(err)
		c.meetStranger()

		old, next := c.Resumed(c.sink(), 23), c.Resumed(c.sink(), 23)
		c.Must(next.Emit(c.Context(), connecttest.Messages(23, 31)))
		if err := old.Emit(c.Context(), connecttest.Messages(23, 31, 32, 33)); !errors.Is(err, natsjs.ErrFenced) {
			c.Errorf("the old writer got %v, want ErrFenced", err)
		}
		c.Must(next.Emit(c.Context(), connecttest.Messages(31, 32, 33)))
		c.AwaitList(c.read, 11, 21, 22, 23, 31, 32, 33)
		c.awaitReplicas(stream.Replicas, 8)

		c.Must(c.js.Conn().Flush())
		batches := 0
		for m := range received(published) {
			if id := m.Header.Get(jetstream.ExpectedLastMsgIDHeader); id != "" {
				c.Errorf("message %s expects the id %s, which stops a replica that disagrees", m.Data, id)
			}
			batches += len(m.Header.Values("Nats-Batch-Commit"))
		}
		if (batches > 0) != stream.AllowAtomicPublish {
			c.Errorf("the sink has published %d atomic batches", batches)
		}
	})
}

// received yields the messages that a subscription has now.
func received(s *nats.Subscription) func(func(*nats.Msg) bool) {
	return func(yield func(*nats.Msg) bool) {
		for m, err := s.NextMsg(0); err == nil && yield(m); {
			m, err = s.NextMsg(0)
		}
	}
}

func TestRefusedBatchNamesItsFaultyMessage(t *testing.T) {
	t.Parallel()
	c := newCluster(t, jetstream.StreamConfig{Replicas: 3, AllowAtomicPublish: true, MaxMsgSize: 1000})
	s := c.Resumed(natsjs.NewSink(c.js, "S", func(n connecttest.Number) (*nats.Msg, error) {
		m := &nats.Msg{Subject: "s.n", Data: fmt.Append(nil, int(n)), Header: nats.Header{jetstream.ExpectedLastMsgIDHeader: {"forwarded"}}}
		if n == 13 {
			m.Data = make([]byte, 2000)
		}
		return m, nil
	}), 0)
	m := connecttest.Messages(0, 11, 12, 13, 14)
	if err := s.Emit(c.Context(), m); !strings.Contains(fmt.Sprint(err), "message "+m.All[2].Position.String()) {
		t.Errorf("got %v, want the position of the third message", err)
	}
	c.Must(c.Resumed(s, 12).Emit(c.Context(), connecttest.Messages(12, 14, 15)))
	c.AwaitList(c.read, 11, 12, 14, 15)
}

// A leader without its replicas answers for ten more seconds. Had they been cut off and not stopped, they would take messages meanwhile.
func TestLeaderWithoutReplicasCatchesUpNobody(t *testing.T) {
	slowtest.Mark(t, "waits until the leader is doubted")
	t.Parallel()
	c := newCluster(t, jetstream.StreamConfig{Replicas: 3})
	leader := -1
	c.retry(func(context.Context) error {
		if leader = slices.IndexFunc(c.servers[:], func(s *server.Server) bool { return s.JetStreamIsStreamLeader(server.DEFAULT_GLOBAL_ACCOUNT, "S") }); leader < 0 {
			return errors.New("no leader")
		}
		return nil
	})
	c.address.Store(new(c.servers[leader].Addr().String()))
	c.connect()
	r := c.reader(c.source(natsjs.Config{}))
	c.stop((leader + 1) % 3)
	c.stop((leader + 2) % 3)
	alone := time.Now().Add(200 * time.Millisecond) // their last answers may be in flight
	for {
		_, err := r.Read(c.Context(), make([]int, 1), make([]uint64, 1))
		if p, is := errors.AsType[*sheaf.Progress](err); !is {
			c.wantError(err, "leader")
			return
		} else if p.CaughtUp.After(alone) {
			t.Fatalf("it has caught up %v after the leader lost its replicas", p.CaughtUp.Sub(alone))
		}
	}
}

var leaders = flag.Int("leaders", 0, "stop the leader of a stream with three replicas so many times")

// One app writes the stream and another reads it, while its leader is stopped.
func TestReplicatedStreamLosesItsLeaders(t *testing.T) {
	if *leaders == 0 {
		t.Skip("needs -leaders")
	}
	inClusters(t, func(c *cluster, stream jetstream.StreamConfig) {
		reader := connecttest.NewApp(c.T)
		reader.Start(c.source(natsjs.Config{}), nil)
		c.Start(nil, c.sink())
		var want []int
		for stopped := 0; stopped < *leaders; {
			for range 5000 {
				want = append(want, len(want)+1)
			}
			c.Send(want[len(want)-5000:]...)
			for i, s := range c.servers {
				if s.JetStreamIsStreamLeader(server.DEFAULT_GLOBAL_ACCOUNT, "S") {
					c.stop(i)
					c.start(i)
					stopped++
					break
				}
			}
			reader.AwaitList(reader.Sealed, want...)
		}
		c.awaitReplicas(stream.Replicas, uint64(len(want)))
	})
}
