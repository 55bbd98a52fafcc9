package work

import "github.com/sheaf-go/sheaf/internal/entities/pending"

// A run is one occurrence of a schedule. Its calls have the line of their schedule in their heads, and
// it lasts while one of them is pending. A schedule with a fault is blocked, as by such a run.

// NewSchedule returns a schedule of the entity with a key, which has no command yet.
func NewSchedule(number uint64, at int64, key, name string) Item {
	return Item{place: Schedules, due: Due{At: at}, to: key, timer: number, line: pending.SchedulePrefix + name}
}

// WithCommand returns a copy of a schedule with another command.
func (x *Item) WithCommand(name string, body []byte) Item {
	other := *x
	other.name = name
	other.body = body
	return other
}

// PlannedFor returns a copy of a schedule that only waits for a time.
func (x *Item) PlannedFor(at int64) Item { return x.BlockedUntil(at, "", 0) }

// BlockedUntil returns a copy of a schedule that has had a fault since some time, and is to look at that again.
func (x *Item) BlockedUntil(at int64, fault string, since int64) Item {
	blocked := x.DueAt(at)
	blocked.fault = fault
	blocked.since = since
	return blocked
}

// Schedule returns the one with a line, or nil.
func (w *Work) Schedule(line string) *Item {
	return w.Find(func(x *Item) bool { return x.line == line }, Schedules)
}

// Replan replaces a schedule by a copy, which comes behind all others of its time.
func (d *Desk) Replan(planned Item) {
	d.Take(d.Schedule(planned.line).Ref())
	d.Add(planned)
}

// Unblock makes the blocked schedule with a line due, if its run has ended.
func (d *Desk) Unblock(line string, now int64) {
	if x := d.Schedule(line); x != nil && x.HasFault() && d.OfRun(line) == nil {
		d.Replan(x.DueAt(min(x.due.At, now)))
	}
}

// Run returns the line of the schedule to whose run the turn of the item belongs; empty if to none.
func (x *Item) Run() string {
	switch {
	case !pending.Repeats(x.head):
		return ""
	case x.call == "" && !x.KeepsSender():
		return x.Line()
	}
	if h := x.Head(); !h.Ended {
		return h.Repeat
	}
	return ""
}

// OfRun returns a call or a postponed command that keeps the run of a schedule from ending; nil if
// there is none.
func (w *Work) OfRun(line string) *Item {
	belongs := func(x *Item) bool { return (x.call != "" || x.IsPostponed()) && x.Run() == line }
	return w.Find(belongs, Ready, Woken, Stalled, Resting, Calls)
}
