package ingest

import (
	"sync"

	"github.com/sheaf-go/sheaf/internal/engine/local"
	"github.com/sheaf-go/sheaf/internal/protocol"
	"github.com/sheaf-go/sheaf/vnode"
)

// maxCapturing is the number of barriers that the vnodes of an instance get at a time.
const maxCapturing = 4

// Pacer passes batches on to the vnodes of this instance. A dealer sends all barriers at once, which costs it one round trip. The pacer lets a
// few through at a time, so that the other vnodes apply events while these capture. A barrier never waits once a batch follows it.
type Pacer[E any] struct {
	system  *local.System
	process *local.Process

	mu      sync.Mutex // guards the fields below, and keeps the batches in order
	slots   []paced[E] // by vnode
	queue   []vnode.ID // vnodes whose barriers may wait, oldest first
	through int        // barriers that vnodes have and have not finished

	idle    protocol.IdleRules
	attempt vnode.Attempt // newest that was opened
	rests   Rests         // in that attempt
}

// paced is the place of one vnode's barrier. It stands in for the owner while the vnode has the barrier.
type paced[E any] struct {
	pacer   *Pacer[E]
	waiting *vnode.Batch[E]
	owner   vnode.Owner[E]
	queued  bool
}

func newPacer[E any](system *local.System, process *local.Process) *Pacer[E] {
	p := &Pacer[E]{system: system, process: process, slots: make([]paced[E], process.Capacity())}
	for v := range p.slots {
		p.slots[v].pacer = p
	}
	return p
}

// Deliver passes a batch on, now or soon.
func (p *Pacer[E]) Deliver(b *vnode.Batch[E]) {
	if b.Lane == nil {
		p.system.TellVnode(b.Vnode, b)
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if barrier, owed := p.idle.TakeBarrier(b.Vnode, &b.Header); owed {
		p.deliverLane(idleBarrier[E](b.Vnode, barrier))
	}
	p.deliverLane(b)
}

func (p *Pacer[E]) deliverLane(b *vnode.Batch[E]) {
	slot := &p.slots[b.Vnode]
	if slot.waiting != nil {
		p.system.TellVnode(b.Vnode, slot.waiting)
		slot.waiting = nil
	}
	if !b.Lane.Barrier || slot.owner != nil { // the vnode may hold that barrier back until this one comes
		p.system.TellVnode(b.Vnode, b)
		return
	}
	if slot.waiting = b; !slot.queued {
		slot.queued, p.queue = true, append(p.queue, b.Vnode)
	}
	p.letThrough()
}

func (p *Pacer[E]) letThrough() {
	for ; len(p.queue) > 0 && p.through < maxCapturing; p.queue = p.queue[1:] {
		slot := &p.slots[p.queue[0]]
		b := slot.waiting
		if slot.queued, slot.waiting = false, nil; b != nil {
			slot.owner, b.Owner = b.Owner, slot
			p.through++
			p.system.TellVnode(b.Vnode, b)
		}
	}
}

// Finish implements [vnode.Owner].
func (s *paced[E]) Finish(b *vnode.Batch[E]) {
	p := s.pacer
	p.mu.Lock()
	b.Owner, s.owner = s.owner, nil
	p.through--
	p.letThrough()
	p.mu.Unlock()
	b.Owner.Finish(b)
}
