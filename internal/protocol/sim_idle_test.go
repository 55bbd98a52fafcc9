package protocol_test

import (
	"github.com/sheaf-go/sheaf/internal/protocol"
	"github.com/sheaf-go/sheaf/vnode"
)

// In most worlds whose vnodes rest, dealers send no barriers through idle lanes.

func isOfIdleLanes(m mutation) bool {
	return m == relaying || m == bufferedIdle || m == unsealedIdle || m == oneDealerIdle || m == idleUnchecked
}

func (w *world) hasIdleLanes() bool {
	return w.rests && !w.events && (isOfIdleLanes(w.mutation) || w.mutation == noMutation && w.seed%7 != 0)
}

// tellIdle sends the idle lanes to every member when they are known, and now and then again.
func (d *simDealer) tellIdle() {
	p, w := d.p, d.p.w
	if !w.hasIdleLanes() {
		return
	}
	if w.mutation == unsealedIdle {
		d.rules.AssumeLanesSealed()
	}
	buffered := func(v vnode.ID) bool { return len(d.buffers[v]) > 0 && w.mutation != bufferedIdle }
	first := d.rules.CutIdle(buffered)
	idle := d.rules.Idle()
	if idle == nil || !first && !w.chance(.4) {
		return
	}
	for _, m := range d.view.Assignment.Members {
		w.tell(p, m.Instance, func(q *process) { q.takeIdle(*idle) })
	}
}

func (p *process) takeIdle(l protocol.IdleLanes) {
	if p.w.mutation == idleUnchecked {
		l.Cuts = endlessCuts(p.view)
	}
	p.idle.Take(l)
	if p.w.mutation == oneDealerIdle {
		for _, dealer := range p.view.Lanes.Dealers {
			l.Dealer, l.Cuts = vnode.Sender(dealer), endlessCuts(p.view)
			p.idle.Take(l)
		}
	}
	p.stepIdle()
}

func (p *process) stepIdle() {
	if !p.w.hasIdleLanes() {
		return
	}
	step := p.idle.Step(p.self, func(v vnode.ID) bool { return p.vnodes[v].sleeps(p.idle.View()) })
	for v := range step.Resting.All {
		p.w.count("idle")
		p.pack(step.Attempt, packed{note: protocol.CaptureNote{Vnode: v}, rests: true, heard: step.Heard})
	}
	for _, b := range step.Barriers {
		p.w.count("idle barrier")
		p.vnodes[b.Vnode].stir()
		p.vnodes[b.Vnode].deliver(&simBatch{vnode: b.Vnode, header: b.Header})
	}
}

// payIdleBarrier gives a vnode the barrier that must come before a batch.
func (p *process) payIdleBarrier(b *simBatch) {
	if b.header.Lane == nil {
		return
	}
	if barrier, owed := p.idle.TakeBarrier(b.vnode, &b.header); owed {
		p.vnodes[b.vnode].deliver(&simBatch{vnode: b.vnode, header: barrier})
	}
}
