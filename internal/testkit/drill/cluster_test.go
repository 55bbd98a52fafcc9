package drill_test

import (
	"errors"
	"fmt"
	"maps"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/internal/testkit/drill"
	"github.com/sheaf-go/sheaf/internal/testkit/proctest"
)

type shape string

const (
	elastic shape = "elastic" // three members with gossip and tables
	static  shape = "static"  // three members with a result, of which n1 reads the log
	single  shape = "single"  // one instance with a journal and tables
)

// app is one of the two that each member runs. Each has its own store and addresses.
type app string

const (
	entities app = "entities"
	stream   app = "stream"
)

const (
	vnodes   = 24
	patience = 90 * time.Second // for each step
)

// cluster is the processes of one drill. Only the load uses it from other goroutines.
type cluster struct {
	t         *testing.T
	shape     shape
	programs  programs
	members   []string
	folder    string // of the outputs, and of the continuous backup
	caches    string
	stores    map[app]string
	hasTotals bool              // the entities have a result, and so no tables
	format    int               // that the stores must have
	addresses map[string]string // by purpose
	began     time.Time
	launched  int
	load      *load

	mu      sync.Mutex          // guards running
	running map[string]*process // by id; they get the load, and must not end
}

func newCluster(t *testing.T, s shape, programs programs) *cluster {
	c := &cluster{
		t: t, shape: s, programs: programs, members: []string{"n0", "n1", "n2"},
		folder: t.TempDir(), caches: t.TempDir(), began: time.Now(), format: drill.OldFormat,
		hasTotals: s == static,
		stores:    map[app]string{entities: t.TempDir(), stream: t.TempDir()},
		addresses: map[string]string{}, running: map[string]*process{},
	}
	c.load = &load{cluster: c, numbers: map[string][]int64{}, open: map[string]string{}}
	if s == single {
		c.members = c.members[:1]
	}
	return c
}

// address returns a free address, and the same one for the same purpose. Members must know each other's
// before they start.
func (c *cluster) address(id string, a app, purpose string) string {
	key := fmt.Sprintln(id, a, purpose)
	for c.addresses[key] == "" {
		listener, err := new(net.ListenConfig).Listen(c.t.Context(), "tcp", "127.0.0.1:0")
		must(c.t, err)
		must(c.t, listener.Close())
		if free := listener.Addr().String(); !slices.Contains(slices.Collect(maps.Values(c.addresses)), free) {
			c.addresses[key] = free
		}
	}
	return c.addresses[key]
}

// seeds returns the members' addresses for the transport, with their ids, and those for gossip.
func (c *cluster) seeds(a app) (peers, gossip []string) {
	for _, id := range c.members {
		peers = append(peers, id+"="+c.address(id, a, "transport"))
		gossip = append(gossip, c.address(id, a, "gossip"))
	}
	return peers, gossip
}

func (c *cluster) config(id string, a app) backend.Config {
	config := backend.ObjectStore("file://"+filepath.ToSlash(c.stores[a]), id)
	peers, gossip := c.seeds(a)
	place := slices.Index(c.members, id)
	switch {
	case id == drill.View:
	case id == drill.Client:
		config.SeedPeers = peers
	case c.shape == static:
		const share = vnodes / 3
		config.SeedPeers = peers
		config.Vnodes = backend.ListVnodes(backend.VnodeRange{First: share * place, Last: share*(place+1) - 1})
		config.Cluster.Listen = c.address(id, a, "transport")
	case c.shape == elastic:
		config.Discovery = backend.DiscoveryDynamic
		config.SeedPeers = gossip
		config.Cluster.Listen = c.address(id, a, "transport")
		config.Cluster.Gossip.Listen = gossip[place]
	default:
		config = backend.Local(c.stores[a])
		config.Journal = true
		if a == entities {
			config.Backup = c.backupLocation()
		}
	}
	if place >= 0 && !c.hasTotals && a == entities {
		config.Memory = 256 << 10
		config.CacheDir = c.caches
	}
	config.VnodeCapacity = vnodes
	config.Epoch = 250 * time.Millisecond
	return config
}

// launch starts a process that gets no load, and may end.
func (c *cluster) launch(id string, release drill.Release, flags ...string) *process {
	c.launched++
	p := &process{id: id, release: release}
	cmd := exec.Command(c.programs.path(release, "member"),
		"-config", proctest.ConfigFile(c.t, c.config(id, entities)),
		"-stream", proctest.ConfigFile(c.t, c.config(id, stream)),
		"-release", string(release),
		"-folder", c.folder,
		fmt.Sprint("-began=", c.began.UnixMilli()),
		fmt.Sprint("-reads=", c.shape != static || id == "n1"),
		fmt.Sprint("-ballast=", c.hasBallast()),
		fmt.Sprint("-totals=", c.hasTotals))
	cmd.Args = append(cmd.Args, flags...)
	p.Process = proctest.Follow(c.t, cmd, p.hear)
	return p
}

func (c *cluster) start(id string, release drill.Release) {
	p := c.launch(id, release)
	c.mu.Lock()
	defer c.mu.Unlock()
	c.running[id] = p
}

// process returns the running process with an id, or nil.
func (c *cluster) process(id string) *process {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.running[id]
}

// processes returns the running ones.
func (c *cluster) processes() []*process {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Collect(maps.Values(c.running))
}

// withdraw takes a process out of the running ones.
func (c *cluster) withdraw(id string) *process {
	c.mu.Lock()
	defer c.mu.Unlock()
	p := c.running[id]
	delete(c.running, id)
	return p
}

// stop ends some processes at once with a signal. After SIGTERM they must close without an error.
func (c *cluster) stop(s os.Signal, ids ...string) {
	var stopped []*process
	for _, id := range ids {
		p := c.withdraw(id)
		p.Signal(s)
		stopped = append(stopped, p)
	}
	for _, p := range stopped {
		c.awaitEnd(p)
		if err := p.Err(); err != nil && s == syscall.SIGTERM {
			c.t.Fatalf("close %v: %v", p, err)
		}
	}
}

// killAll leaves no process running.
func (c *cluster) killAll() {
	for _, p := range c.processes() {
		c.stop(os.Kill, p.id)
	}
}

func (c *cluster) awaitEnd(p *process) {
	select {
	case <-p.Done:
	case <-time.After(patience):
		st, err := p.status()
		c.t.Fatalf("%v does not end: %+v, %v", p, st, err)
	}
}

// await repeats a check until it passes. Meanwhile no running process may end.
func (c *cluster) await(what string, check func() error) {
	c.t.Helper()
	for end := time.Now().Add(patience); ; <-time.After(200 * time.Millisecond) {
		for _, p := range c.processes() {
			if p.HasEnded() {
				c.t.Fatalf("%s: %v has ended: %v", what, p, p.Err())
			}
		}
		err := check()
		if err == nil {
			return
		}
		if time.Now().After(end) {
			for _, p := range c.processes() {
				st, err := p.status()
				c.t.Logf("%v: %+v, %v", p, st, err)
			}
			c.t.Fatalf("%s: %v", what, err)
		}
	}
}

// settle waits until the running members share the vnodes, and then for further epochs and answers.
// It prints a line for the step.
func (c *cluster) settle(step string) {
	c.t.Helper()
	var agreed drill.Status
	c.await(step, func() (err error) {
		if _, err := c.agreement(stream); err != nil {
			return err
		}
		agreed, err = c.agreement(entities)
		return err
	})
	answered := c.load.answered()
	c.await(step, func() error {
		if c.load.answered() < answered+10 {
			return errors.New("questions get no answers")
		}
		return c.checkEpochs(agreed.Epoch + 3)
	})
	c.t.Logf("%3.0f s  %s", time.Since(c.began).Seconds(), step)
}

// agreement returns the status of the member with the newest epoch. It fails unless exactly the
// running members serve equal shares, under one coordinator and with the expected format.
func (c *cluster) agreement(a app) (drill.Status, error) {
	members := slices.DeleteFunc(c.processes(), func(p *process) bool {
		return !slices.Contains(c.members, p.id)
	})
	var newest drill.Status
	for i, p := range members {
		st, err := p.statusOf(a)
		if err != nil {
			return st, err
		}
		c.wantReadable(p, st)
		share := vnodes / len(members)
		serves := st.Members == len(members) && st.Moving == 0 && st.Owned == share && st.Restored == share
		if !serves || st.Level != c.format || i > 0 && st.Coordinator != newest.Coordinator {
			return st, fmt.Errorf("%v has not settled for the %s: %+v", p, a, st)
		}
		if st.Epoch >= newest.Epoch {
			newest = st
		}
	}
	return newest, nil
}

// wantReadable ends the test if a process could not read a frame: the cluster may limp on in that case,
// and even be exact.
func (c *cluster) wantReadable(p *process, st drill.Status) {
	if st.Unreadable > 0 {
		c.t.Fatalf("%v has lost %d connections to unreadable frames: %s", p, st.Unreadable, st.Problems)
	}
}

// checkEpochs fails unless the members and the view have reached an epoch.
func (c *cluster) checkEpochs(least uint64) error {
	for _, p := range c.processes() {
		st, err := p.status()
		if err != nil {
			return err
		}
		c.wantReadable(p, st)
		if st.Epoch < least && p.id != drill.Client {
			return fmt.Errorf("%v stays at epoch %d", p, st.Epoch)
		}
	}
	return nil
}
