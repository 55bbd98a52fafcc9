package entity

import (
	"encoding/binary"
	"math/rand/v2"

	"github.com/google/uuid"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/internal/base/varint"
)

// This file makes the ids of calls, schedules and sagas. The counter of an entity is not enough
// for these. It is deleted with the key, which an entity without a value loses after each command.

// newID returns the id of what has a number in the entity with a key. With a cause it follows from
// that alone (see cause.go), and otherwise from the turn. The generation is that of the turn's
// producer, whose positions begin anew in each.
func (l *listing) newID(turn *sheaf.Turn, key string, cause uint64, number Timer, generation uint64) string {
	name := varint.AppendText(varint.AppendText(make([]byte, 0, 128), l.app), key)
	name = binary.AppendUvarint(name, cause)
	if cause == 0 {
		name = varint.AppendText(name, turn.Origin())
		name = binary.AppendUvarint(name, turn.Position()^saltOf(turn))
		name = binary.AppendVarint(name, turn.Now().UnixMilli())
		name = binary.AppendUvarint(name, uint64(number))
		if generation > 1 {
			name = binary.AppendUvarint(name, generation)
		}
	}
	return uuid.NewSHA1(uuid.NameSpaceOID, name).String()
}

// newCallID returns the id from which those of the calls of a schedule or a saga follow. Either keeps
// its key, and so the counter, beyond this millisecond, which makes a generation needless.
func (t *Turn) newCallID(cause uint64) string { return t.list.newID(t.turn, t.key, cause, t.timers, 0) }

// saltOf tells apart the wake-ups of one millisecond, which have neither origin nor position. Chance
// does no harm there, since no id leaves the process before its turn is durable. The turn of an event
// gets 0: package sheaftest repeats it in a plain loop, and expects the same state.
func saltOf(turn *sheaf.Turn) uint64 {
	if turn.Origin() != "" {
		return 0
	}
	return rand.Uint64()
}
