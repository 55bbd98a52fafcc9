//go:build slow

package bed_test

import (
	"context"
	"errors"
	"time"

	"github.com/sheaf-go/sheaf/backend/backendtest"
)

// fault begins a fault.
func (c *cluster) fault() {
	i := c.plan.draw(len(c.members))
	id, other := c.members[i], c.members[(i+1+c.plan.draw(max(len(c.members)-1, 1)))%len(c.members)]
	p := c.processOf(id)
	if p == nil {
		return
	}
	faults := []struct {
		name string
		do   func()
	}{
		{"crash", func() { c.sendAway(id); p.crash() }},
		{"reset", func() { c.net.Reset(id, other) }},
		{"cut", func() { c.net.Cut(id, other); c.endLater(func() { c.net.Heal(id, other) }) }},
		{"isolate", func() { c.isolate(id) }},
		{"sleep", func() { c.isolate(id); c.disturb(p, backendtest.Rule{Hold: true, After: c.plan.draw(2) == 0}) }},
		{"store", func() { c.disturb(p, c.rule()) }},
		{"store", func() { c.disturb(p, c.rule()) }},
		{"lose", func() { c.lose(5) }},
		{"lose", func() { c.lose(5) }},
		{"sink", func() { c.failSinks(true); c.endLater(func() { c.failSinks(false) }) }},
		{"leave", func() {
			if c.elastic {
				c.sendAway(id)
				p.leave()
			}
		}},
		{"twin", func() { c.impostor(c.twin, id) }},
		{"stray", func() { c.impostor(c.stray, id) }},
		{"lie", func() { c.lie(p) }},
		{"hide", func() { c.roster.Hide(id, true); c.endLater(func() { c.roster.Hide(id, false) }) }},
		{"full", func() { c.endLater(c.fillStore()) }},
		{"knock", c.askToYield},
	}
	f := faults[c.plan.draw(len(faults))]
	if c.local != nil { // it has no network
		if f = oneOf(c.plan, faults[0], faults[0], faults[5], faults[9], faults[15], faults[16]); c.plan.draw(2) == 0 {
			f.name, f.do = c.journalFault(p)
		}
	}
	if p.link != nil && c.plan.draw(4) == 0 {
		f.name, f.do = "bucket", func() { c.inject(p.link, c.rule()) }
	}
	if c.elastic && c.local == nil && c.draw(8) == 0 {
		f.name, f.do = "stutter", func() { c.stutter(p) }
	}
	if c.elastic && c.local == nil && len(c.members) > 1 && c.draw(8) == 0 {
		f.name, f.do = "one-way cut", func() { c.net.CutOneWay(id, other); c.endLater(func() { c.net.Heal(id, other) }) }
	}
	if c.tabled != nil && c.plan.draw(4) == 0 {
		f.name, f.do = "disk", func() { c.spoilDisk(p) }
	}
	c.count(f.name, 1)
	c.tracef("FAULT %s %s (%s)", f.name, p.name, other)
	f.do()
}

// sendAway keeps a member from starting again for a while.
func (c *cluster) sendAway(id string) {
	c.setAway(id, true)
	c.endLater(func() { c.setAway(id, false) })
}

func (c *cluster) setAway(id string, away bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.away[id] = away
}

func (c *cluster) isolate(id string) {
	for _, other := range c.members {
		if other != id {
			c.net.Cut(id, other)
		}
	}
	c.endLater(func() {
		for _, other := range c.members {
			c.net.Heal(id, other)
		}
	})
}

// stutter lets a process stand still again and again, for times around those of a suspicion. It may so be
// suspected falsely, or step aside, and its standby falls behind.
func (c *cluster) stutter(p *process) {
	ctx, cancel := context.WithCancel(context.Background())
	over := make(chan struct{})
	pause := time.Duration(300+c.draw(1200)) * time.Millisecond
	go func() {
		defer close(over)
		for ; ctx.Err() == nil; c.pause(ctx, 200*time.Millisecond) {
			resume := c.net.Suspend(p.address)
			select {
			case <-time.After(pause):
			case <-ctx.Done():
			}
			resume()
		}
	}()
	c.endLater(func() {
		cancel()
		<-over
	})
}

// rule draws a fault of the store.
func (c *cluster) rule() backendtest.Rule {
	ops := []backendtest.Op{"", backendtest.Create, backendtest.Put, backendtest.Get, backendtest.Delete, backendtest.List}
	r := backendtest.Rule{Op: ops[c.plan.draw(len(ops))], Rate: []float64{0.1, 0.5, 0}[c.plan.draw(3)], After: c.plan.draw(2) == 0}
	switch c.plan.draw(4) {
	case 0:
		r.Delay = time.Duration(c.plan.draw(3000)) * time.Millisecond
	case 1:
		r.Hold, r.Times = true, 1
	}
	return r
}

// disturb puts a fault into a store of a process.
func (c *cluster) disturb(p *process, r backendtest.Rule) {
	store := p.store
	if p.other != nil && c.plan.draw(2) == 0 {
		store = p.other
	}
	c.inject(store, r)
}

// inject puts a rule into a store for a while.
func (c *cluster) inject(store *backendtest.Faults, r backendtest.Rule) {
	c.endLater(spoilStore(store, r))
}

func spoilStore(store *backendtest.Faults, r backendtest.Rule) (mend func()) {
	f := store.Add(r)
	return func() {
		store.Remove(f)
		if r.Hold {
			f.Release()
		}
	}
}

func (w *world) failSinks(bad bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.sinkBad = bad
}

func (w *world) sinksFail() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.sinkBad
}

var errSink = errors.New("the sink fails")

// sinkFault is called by each sink, which may be slow or fail.
func (w *world) sinkFault(ctx context.Context) error {
	if !w.sinksFail() {
		return nil
	}
	w.count("sink failures", 1)
	if w.draw(2) == 0 {
		ctx = context.Background() // the sink does not notice that its call was given up
	}
	w.pause(ctx, 200*time.Millisecond)
	if w.draw(2) == 0 {
		return nil
	}
	return errSink
}
