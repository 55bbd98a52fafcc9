package local

import (
	"maps"
	"sync"
	"sync/atomic"
	"time"

	"github.com/sheaf-go/sheaf/vnode"
)

// paceHeld is for how long senders keep to the pace of a vnode that was slow. Its slow key may share it with fast ones, or have a backlog now and then.
const paceHeld = 5 * time.Minute

// Pace is what senders know of a vnode that has been slow.
type Pace struct {
	Each  time.Duration // time of an event: the longest that was measured lately
	Now   time.Duration // the same at the last report
	Heard time.Time     // of that report
	Sent  time.Time     // of the last report about events that keys have sent; zero if there was none
	until time.Time
}

// Paces lists the slow vnodes of the whole cluster, as their owners report them. Nearly always there are none.
type Paces struct {
	mu  sync.Mutex                        // held while all is replaced
	all atomic.Pointer[map[vnode.ID]Pace] // the map is replaced, not changed
}

// All returns the slow vnodes. The caller must not change the map.
func (p *Paces) All() map[vnode.ID]Pace {
	if all := p.all.Load(); all != nil {
		return *all
	}
	return nil
}

// Report says that v has no pause, and needs some time for each event. With sent, it was at an event
// that a key has sent.
func (p *Paces) Report(v vnode.ID, each time.Duration, sent bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	all, now := map[vnode.ID]Pace{}, time.Now()
	maps.Copy(all, p.All())
	x := all[v]
	if x.Now, x.Heard = each, now; each > x.Each/2 {
		x.Each, x.until = max(x.Each, each), now.Add(paceHeld)
	}
	if sent {
		x.Sent = now
	}
	all[v] = x
	p.all.Store(&all)
}

// Expire forgets the vnodes that have not been slow for long.
func (p *Paces) Expire() {
	if len(p.All()) == 0 {
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	all, now := maps.Clone(p.All()), time.Now()
	for v, x := range all {
		if now.Sub(x.Heard) > paceHeld {
			delete(all, v)
		} else if now.After(x.until) { // it is still slow, but less so
			x.Each, x.until = x.Now, x.Heard.Add(paceHeld)
			all[v] = x
		}
	}
	p.all.Store(&all)
}
