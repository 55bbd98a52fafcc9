package work

import (
	"math"

	"github.com/sheaf-go/sheaf/internal/entities/pending"
	"github.com/sheaf-go/sheaf/internal/rows"
)

// This file has the timers, and what the deletion of an entity does to all that it has asked for.

// NewTimer returns a timer with a number, which sends a command to the entity with a key.
func NewTimer(number uint64, at int64, to, name string, body []byte) Item {
	return Item{place: Timers, due: Due{At: at}, name: name, body: body, to: to, timer: number}
}

// DueAt returns a copy of a timer or a schedule for another time.
func (x *Item) DueAt(at int64) Item {
	later := *x
	later.due.At = at
	return later
}

// Timer returns a copy of the timer with a number, which may wait in a line by now. If that could be a row,
// it asks for an edit, which panics if it cannot read one.
func (w *Work) Timer(number uint64, edit func() *rows.Edit) (timer Item, found bool) {
	has := func(x *Item) bool { return x.timer == number }
	if x := w.Find(has, Timers, Ready, Behind); x != nil {
		return *x, true
	}
	if w.timers.rowCount()+w.behind.rowCount() == 0 {
		return Item{}, false
	}
	return treeIn(edit()).byAlias(numberAlias(number), has)
}

// NextTimer returns when the first timer, schedule or deadline after some time is due. Without one, that never comes.
func (d *Desk) NextTimer(after int64) int64 {
	next := int64(math.MaxInt64)
	if later := d.schedules[len(dueBy(d.schedules, after)):]; len(later) > 0 {
		next = later[0].due.At
	}
	if d.HasReview() && d.reviewDue.At > after {
		next = min(next, d.reviewDue.At)
	}
	d.walk(Timers, lastOf(after), func(x *Item) bool {
		next = min(next, x.due.At)
		return false
	})
	return next
}

// FirstTimer returns when the first timer is due that matches; [Never] if none does by some time.
func (d *Desk) FirstTimer(by int64, matches func(*Item) bool) int64 {
	first := int64(Never)
	d.walk(Timers, firstOf(0), func(x *Item) bool {
		if x.due.At <= by && matches(x) {
			first = x.due.At
		}
		return first == Never && x.due.At <= by
	})
	return first
}

// FirstTimerRow returns when the first timer is due that is a row, or [Never].
func (w *Work) FirstTimerRow() int64 { return timeOf(w.timers.firstRow(Timers)) }

// FetchTimers brings all timers into the state that are due by a time.
func (d *Desk) FetchTimers(by int64) {
	if d.FirstTimerRow() <= by {
		d.fetchRows(Timers, func(x *Item, _ int) bool { return x.due.At <= by })
	}
}

// Detain lets a timer that would pass the holder wait until the hold ends.
func (x *Item) Detain() { x.SetWait(&pending.Wait{Flags: pending.Detained}) }

// IsDetained reports whether it is such a timer.
func (x *Item) IsDetained() bool {
	return x.IsTimer() && len(x.head) > 0 && x.Flags().Has(pending.Detained)
}

// EndLife follows the deletion of the entity, and [Desk.FetchAll]. It removes its schedules, its presences, its
// timers to itself, and the outcomes that wait, and returns these. Its open calls, and its timers to other entities,
// stay, but nothing of them will reach a later entity with its id.
func (d *Desk) EndLife() (ended []Item) {
	isOwn := func(x *Item) bool { return x.to == d.key && (x.timer != 0 || x.call != "") }
	for _, p := range [...]Place{Schedules, Presences, Timers, Ready, Behind} {
		ended = append(ended, d.takeAll(p, isOwn)...)
	}

	// Commands that the entity has sent to itself may wait behind a timer that is now gone. Without
	// this, they would never be due.
	d.advance(d.key)

	for x := range d.All() {
		switch {
		case x.call != "":
			x.EditHead(func(h *pending.Head) { h.Ended = true }) // its outcome will run no Done
		case x.IsStray():
			x.EditHead(func(h *pending.Head) { h.Life = goneLife }) // it may have had no life of its own
		case x.IsTimer():
			x.EditHead(func(h *pending.Head) { h.Life = 0 }) // no refusal comes back
		}
	}
	return ended
}
