package entity

import "github.com/sheaf-go/sheaf/internal/entities/pending"

// With FollowSources a deadline can be part of a cycle:
//
//	deadline ─▶ the app's time ─▶ a source ─▶ a full queue ─▶ its holder ─▶ a postponed step ─▶ deadline
//
// No timer of the app would fire again. So such a holder marks the probes that go with its warnings, and a
// postponed command that one of these reaches goes by the machine's clock.

// stallsTime reports whether the app's time may be waiting for the queue of this entity. A full queue holds
// its inputs back until half of it has run.
func (v holding) stallsTime() bool {
	return v.host.Settings().Follows && v.items.queue().exceeds(2) && v.hasLevel9("Turn.Until")
}

// expireByClock wakes the command at an index if it rests beyond its deadline. It reports whether it has
// done so, and ended the turn.
func (v holding) expireByClock(i int) bool {
	q := &v.items
	if from, to := q.resting(); i < from || i >= to || q.at(i).course().Deadline > v.turn.Now().UnixMilli() {
		return false
	}
	p := q.take(i)
	p.editWait(func(w *pending.Wait) { w.Course.Marks |= pending.Expired })
	p.At = max(v.arrival(), q.lastQueuedAt()) // its signal may be queued
	q.add(p)
	v.state.Busy = true
	v.conclude(true)
	return true
}
