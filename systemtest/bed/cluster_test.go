//go:build slow

package bed_test

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/internal/ledger"
	"github.com/sheaf-go/sheaf/internal/testkit/nettest"
	"github.com/sheaf-go/sheaf/remote"
)

// capacity is the number of vnodes with which a store begins.
const capacity = 8

// cluster is the members of one app, with their store and their network. It starts each member again after its end.
type cluster struct {
	*world
	program func(*process) program // called when a process starts
	follows *cluster               // whose store its processes use too; nil if there is none
	elastic bool
	members []string
	label   string // begins the names of its processes in the trace
	port    int    // of the first member
	base    sheaf.Config
	limits  backend.Limits
	latency time.Duration // most time that the store needs for a request, and for its answer
	delay   time.Duration // most time that a message needs
	loss    float64       // part of the messages that is lost

	tap func(*process, remote.Handler) remote.Handler // gets the frames for a process first; nil if nothing does

	local  *localDisk // nil unless the only member has a local store
	bucket *bucket    // nil unless that has a continuous backup
	place  *place
	full   atomic.Int32 // how many faults keep the members from writing to the store
	risen  atomic.Bool  // its processes no longer hold the level
	net    *nettest.Network
	roster *nettest.Roster

	// The lock of the world guards these.
	vnodes  int
	starts  map[string]int
	current map[string]*process // newest process of each member
	away    map[string]bool     // members that a fault keeps from starting
	stopped bool                // an operator keeps all from starting
	guests  []*process          // processes that do not belong to the cluster

	running  sync.WaitGroup // the members
	visitors sync.WaitGroup // the guests
}

// newCluster draws a cluster, whose members' ids begin with a prefix.
func (w *world) newCluster(prefix string, members int) *cluster {
	c := &cluster{
		world: w, elastic: w.plan.draw(2) == 0, port: 7000, vnodes: capacity,
		place: newPlace(w.newObjects()), net: nettest.New(w.seed), roster: nettest.NewRoster(),
		starts: map[string]int{}, current: map[string]*process{}, away: map[string]bool{},
		latency: oneOf(w.plan, 1, 5*time.Millisecond, 50*time.Millisecond),
		delay:   time.Duration(1+w.plan.draw(3000)) * time.Microsecond, loss: oneOf(w.plan, 0, 0.01, 0.1),
		limits: backend.Limits{InFlight: backend.Size(8 << (10 + w.plan.draw(6))), History: backend.Size(32 << (10 + w.plan.draw(6)))},
		base: sheaf.Config{
			Epoch: time.Duration(40+w.plan.draw(200)) * time.Millisecond, Retain: 2 + w.plan.draw(20),
			SealTimeout: time.Duration(300+w.plan.draw(2000)) * time.Millisecond << (10 * w.plan.draw(2)),
		},
	}
	c.base.RecordsPerSecond = w.drawBudget()
	for i := range members {
		c.members = append(c.members, fmt.Sprint(prefix, i))
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.clusters = append(w.clusters, c)
	return c
}

// startMembers runs one process of each member after another, until the schedule is over.
func (c *cluster) startMembers() {
	c.tracef("members %v, elastic: %v, epoch %v, timeout %v, retain %d, store %v, loss %v, limits %+v",
		c.members, c.elastic, c.base.Epoch, c.base.SealTimeout, c.base.Retain, c.latency, c.loss, c.limits)
	c.net.Disturb(c.delay, c.loss)
	for _, id := range c.members {
		c.running.Go(func() {
			for ; c.over.Err() == nil; c.pause(c.over, 300*time.Millisecond) {
				if p := c.next(id); p != nil {
					p.run()
				}
			}
		})
	}
}

// next makes the next process of a member; nil if it may not start now.
func (c *cluster) next(id string) *process {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.away[id] || c.stopped || c.over.Err() != nil {
		return nil
	}
	c.current[id] = c.newProcess(id)
	return c.current[id]
}

// addressOf returns an address for a new process. The members of an elastic cluster come back at other addresses. The caller
// holds the lock.
func (c *cluster) addressOf(id string) string {
	port := c.port + 100*slices.Index(c.members, id)
	if c.elastic || c.current[id] != nil && c.current[id].ctx.Err() == nil { // the second one is a twin
		port += c.starts[id] % 100
	}
	return fmt.Sprint("127.0.0.1:", port)
}

// seeds returns the addresses of a static cluster.
func (c *cluster) seeds() []string {
	var all []string
	for i, id := range c.members {
		all = append(all, fmt.Sprintf("%s=127.0.0.1:%d", id, 7000+100*i))
	}
	return all
}

// config returns the configuration of a new process. The caller holds the lock.
func (c *cluster) config(id, address string) sheaf.Config {
	cfg, i, n := c.base, slices.Index(c.members, id), len(c.members)
	state := backend.ObjectStore("mem://", id)
	state.VnodeCapacity, state.Cluster.Listen, state.Cluster.Limits = c.vnodes, address, c.limits
	if c.elastic {
		state.Discovery = backend.DiscoveryDynamic

		// The members of a cluster need not agree, as in the middle of a rollout.
		state.Cluster.Standby = c.seed%2 == 0 && c.draw(8) > 0
		state.Cluster.QuickSuspicion = c.seed%4 < 2 && c.draw(8) > 0
		cfg.Membership = c.roster.Membership(time.Duration(c.draw(500)) * time.Millisecond)
	} else {
		state.SeedPeers = c.seeds()
		if each := c.vnodes / n; i < n-1 {
			state.Vnodes = backend.ListVnodes(backend.VnodeRange{First: i * each, Last: (i+1)*each - 1})
		}
	}
	cfg.State = state
	return cfg
}

// asMembersSee returns the store for a new process.
func (c *cluster) asMembersSee() backend.Objects {
	return c.slow(fillingStore{c.place.objects(), &c.full})
}

// slow returns a store with the cluster's latency.
func (c *cluster) slow(objects backend.Objects) backend.Objects {
	return slowStore{objects, c.chance, c.latency}
}

func (c *cluster) processOf(id string) *process {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.current[id]
}

// opened returns the members' processes whose instances run.
func (c *cluster) opened() (all []*process) {
	for _, id := range c.members {
		if p := c.processOf(id); p != nil && p.running() {
			all = append(all, p)
		}
	}
	return all
}

// whole reports whether every member is there and has the slices of its vnodes.
func (c *cluster) whole() bool {
	all := c.opened()
	return len(all) == len(c.members) && !slices.ContainsFunc(all, func(p *process) bool {
		st := p.instance().Status()
		return p.isLeaving() || len(st.Members) != len(c.members) || st.Restored != st.Owned || st.Moving > 0
	})
}

// stopAll ends all processes at once, in one way, and starts none until startAll.
func (c *cluster) stopAll(how func(*process)) {
	c.mu.Lock()
	c.stopped = true
	guests := c.guests
	c.mu.Unlock()
	for _, p := range guests {
		p.crash()
		<-p.done
	}
	var stops sync.WaitGroup
	for _, id := range c.members {
		if p := c.processOf(id); p != nil {
			stops.Go(func() { how(p); <-p.done })
		}
	}
	stops.Wait()
}

func (c *cluster) startAll() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.stopped = false
}

// closeAll closes the members one after another.
func (c *cluster) closeAll() {
	for _, id := range c.members {
		p := c.processOf(id)
		if p == nil {
			continue
		}
		if c.failed() {
			p.crash()
			continue
		}
		p.leave()
		<-p.done
	}
}

// verifyStore reads all that the store retains, and returns its newest record; nil after a failure.
func (c *cluster) verifyStore() *ledger.Record {
	ctx := context.Background()
	l, newest, err := ledger.OpenReader(ctx, c.place)
	if err == nil {
		_, err = ledger.Verify(ctx, c.place, l.Retained(ctx, newest), func(fault error) { c.failf("%v", fault) })
	}
	if err != nil {
		c.failf("verify the store: %v", err)
		return nil
	}
	return newest
}
