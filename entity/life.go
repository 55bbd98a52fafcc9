package entity

import (
	"fmt"

	"github.com/zeebo/xxh3"

	"github.com/sheaf-go/sheaf/internal/entities/pending"
)

// This file keeps an entity apart from earlier and later ones with its id.

// lifeFor returns the life to which the refusal of a command is to go back; 0 if it goes to nobody.
// A life is a number that tells an entity from earlier and later ones with the same id, so that
// none gets the refusals of another. An entity gets its number when it first needs one. That is
// decided after the method, since only then is it known whether the entity stands.
func (v *visit) lifeFor(wanted uint64, t *Turn, stands bool) uint64 {
	switch {
	case wanted == 0 || v.list.rules == olderRules:
		return wanted
	case t.deleted:
		return 0
	case !stands:
		return anyLife // a sender without a value: the refusal reaches whatever has its id then
	case v.state.Life == 0:
		// A counter would not do, since it is deleted with the key. The hash is cut to 48 bits, so
		// that it is exact as a number in JSON.
		turn := fmt.Sprint(v.turn.Origin(), v.turn.Position(), t.Now().UnixMilli(), t.timers, len(v.state.Pending))
		v.state.Life = max((xxh3.HashString(turn)^saltOf(v.turn))>>16, anyLife+1)
	}
	return v.state.Life
}

// endLife ends what belongs to an entity that was deleted, so that nothing of it reaches a later
// entity with its id. Its calls, and its timers to other entities, still go out.
func (v *visit) endLife() {
	v.state.Life = 0
	q := &v.items
	q.remove(func(p Pending) bool {
		timerOrOutcome := p.Timer != 0 || p.Call != ""
		return p.To == v.key && timerOrOutcome // its own timers, and outcomes that wait
	})

	// Commands that the entity has sent to itself may wait after a timer that is now gone. Without
	// this, they would never be due.
	q.advance(v.key)
	for i := range q.all() {
		switch p := q.at(i); {
		case p.Call != "":
			p.editHead(func(h *pending.Head) { h.Ended = true }) // its outcome will run no Done
		case p.isStray():
			p.editHead(func(h *pending.Head) { h.Life = goneLife })
		case p.isTimer():
			p.editHead(func(h *pending.Head) { h.Life = 0 }) // a timer: no refusal comes back
		}
	}
}
