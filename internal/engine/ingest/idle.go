package ingest

import (
	"github.com/sheaf-go/sheaf/internal/engine/local"
	"github.com/sheaf-go/sheaf/internal/protocol"
	"github.com/sheaf-go/sheaf/vnode"
)

// The shells of both ends of the idle lanes; see [protocol.IdleLanes].

// tellIdle sends the idle lanes of the open attempt to every member, once they are known.
func (bs *buffers) tellIdle() {
	idle := bs.rules.Idle()
	if idle == nil {
		return
	}
	bs.pacer.TakeIdle(*idle)
	bs.peers.TellMembers(*idle)
}

func (bs *buffers) holdsEventsFor(v vnode.ID) bool { return bs.held.len(v) > 0 }

// Rests reports whether a vnode may keep its sealed slice in an attempt, without hearing of it.
type Rests func(v vnode.ID) bool

// Open takes an attempt that this instance has opened.
func (p *Pacer) Open(a vnode.Attempt, view *vnode.View, rests Rests) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if a.Compare(p.attempt) <= 0 {
		return
	}
	p.attempt, p.rests = a, rests
	p.idle.Open(a, view)
	p.stepIdle()
}

// TakeIdle takes the idle lanes of a dealer.
func (p *Pacer) TakeIdle(l protocol.IdleLanes) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.idle.Take(l)
	p.stepIdle()
}

// stepIdle gives vnodes the barriers of their idle lanes, and tells the checkpointer which ones rest.
func (p *Pacer) stepIdle() {
	step := p.idle.Step(p.process.Self(), p.rests)
	for _, b := range step.Barriers {
		p.deliverLane(p.idleBarrier(b.Vnode, b.Header))
	}
	if step.Resting.Len() > 0 {
		resting := local.Resting{Attempt: step.Attempt, Heard: step.Heard, Vnodes: step.Resting}
		p.system.TellCheckpointer(resting)
	}
}

func (p *Pacer) idleBarrier(v vnode.ID, h vnode.Header) *batch {
	b := p.events.newBatch()
	*b.Header, b.vnode, b.owner = h, v, nobody{}
	return b
}

// nobody owns the batches that take no credit.
type nobody struct{}

// finish implements [owner].
func (nobody) finish(*batch) {}
