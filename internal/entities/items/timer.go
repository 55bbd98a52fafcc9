package items

import "github.com/sheaf-go/sheaf/internal/entities/pending"

// This file has the timers, and what the deletion of an entity does to all that it has asked for.

// NewTimer returns a timer with a number, which sends a command to the entity with a key.
func NewTimer(number uint64, at int64, to, name string, body []byte) Item {
	return Item{pending.Stored{At: at, Name: name, Body: body, To: to, Timer: number}}
}

// NewUrgentTimer is [NewTimer] for one that is due before all that have a real time.
func NewUrgentTimer(number uint64, to, name string, body []byte) Item {
	return NewTimer(number, atOnce, to, name, body)
}

// Add stores a timer, a call or a schedule that a turn has made, behind all others of its time.
func (l *List) Add(x Item) { l.add(x, x.Due()) }

// DueAt returns a copy of a timer or a schedule for another time.
func (x *Item) DueAt(at int64) Item {
	later := *x
	later.stored.At = at
	return later
}

// Detain lets a timer that would pass the holder wait until the hold ends.
func (x *Item) Detain() { x.SetWait(&pending.Wait{Flags: pending.Detained}) }

// IsDetained reports whether it is such a timer.
func (x *Item) IsDetained() bool { return x.IsTimer() && x.Wait().Flags.Has(pending.Detained) }

// EndLife follows the deletion of the entity. It removes its timers to itself, and the outcomes that
// wait. Its open calls, and its timers to other entities, stay.
func (l *List) EndLife() {
	l.remove(func(x Item) bool {
		isTimerOrOutcome := x.stored.Timer != 0 || x.stored.Call != ""
		return x.stored.To == l.key && isTimerOrOutcome
	})

	// Commands that the entity has sent to itself may wait behind a timer that is now gone. Without
	// this, they would never be due.
	l.advance(l.key)
}
