package protocol_test

import (
	"time"

	"github.com/google/uuid"

	"github.com/sheaf-go/sheaf/internal/protocol"
	"github.com/sheaf-go/sheaf/internal/record/yieldhint"
)

// In one of five worlds, writers ask the coordinator to yield. Few of them write a record, reads fail,
// and the last yield hint stays for ever. All invariants must hold all the same, and everything must be
// sealed in the end.

func (w *world) hasYieldHints() bool { return w.seed%5 == 2 }

// askToYield now and then writes a yield hint, perhaps for a term that is over, or withdraws it.
func (w *world) askToYield() {
	if !w.hasYieldHints() || w.quiet || !w.chance(.02) {
		return
	}
	var k yieldhint.Hint
	if w.chance(.6) {
		k = yieldhint.Hint{ID: w.uuid(), Term: w.store.newest().Term, Try: time.Duration(w.r.IntN(500)) * turn}
	}
	w.request(nil, func() { w.yieldHint = k })
}

// lookForYieldHint reads the yield hint if the coordinator wants that. It also checks the rule: a coordinator
// that gives way opens no attempt and creates no record, and plans to continue within 4 s.
func (p *process) lookForYieldHint() {
	w, c := p.w, p.coord
	if !w.hasYieldHints() {
		return
	}
	p.checkPause()
	delay, begins := c.BeginLook()
	if !begins {
		return
	}
	w.pending.put(pendingCall{p: p, at: w.now + delay, call: func() {
		k := w.yieldHint
		if w.chance(w.putLoss) {
			k.ID = uuid.Nil
		}
		w.request(p, func() {
			if p.coord == c {
				p.carry(c.Looked(k))
			}
		})
	}})
}

func (p *process) checkPause() {
	w := p.w
	until, still := protocol.PauseOf(p.coord)
	p.slowest = max(p.slowest, protocol.RecordTook(p.coord))
	switch {
	case until > w.now+min(max(4*time.Second, 24*p.slowest), 30*time.Second):
		failf("liveness: %s gives way for %v", w.who(p.self), until-w.now)
	case until == 0:
	case still && p.stillUntil != until:
		p.stillUntil = until
		w.count("gave way")
	case !still && p.stillUntil == until:
		failf("liveness: %s takes the record that it has left to another writer", w.who(p.self))
	}
}
