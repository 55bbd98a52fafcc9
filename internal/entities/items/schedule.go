package items

import "github.com/sheaf-go/sheaf/internal/entities/pending"

// A run is one occurrence of a schedule. Its calls have the line of their schedule in their heads, and
// it lasts while one of them is pending. A schedule with a fault is blocked, as by such a run.

// NewSchedule returns a schedule of the entity with a key, which has no command yet.
func NewSchedule(number uint64, at int64, key, name string) Item {
	return Item{pending.Stored{At: at, To: key, Timer: number, From: pending.SchedulePrefix + name}}
}

// WithCommand returns a copy of a schedule with another command.
func (x *Item) WithCommand(name string, body []byte) Item {
	other := *x
	other.stored.Name = name
	other.stored.Body = body
	return other
}

// PlannedFor returns a copy of a schedule that only waits for a time.
func (x *Item) PlannedFor(at int64) Item { return x.BlockedUntil(at, "", 0) }

// BlockedUntil returns a copy of a schedule that has had a fault since some time, and is to look at that again.
func (x *Item) BlockedUntil(at int64, fault string, since int64) Item {
	blocked := x.DueAt(at)
	blocked.stored.Fault = fault
	blocked.stored.Since = since
	return blocked
}

// IndexOfSchedule returns the index of the schedule with a line, or [None].
func IndexOfSchedule(all []Item, line string) int {
	return Find(all, func(x *Item) bool { return x.stored.From == line && x.IsSchedule() })
}

// Replan replaces the schedule at an index by a copy, which comes behind all others of its time.
func (l *List) Replan(i int, planned Item) {
	l.Take(i)
	l.Add(planned)
}

// Unblock makes the blocked schedule with a line due, if its run has ended.
func (l *List) Unblock(line string, now int64) {
	i := IndexOfSchedule(l.All(), line)
	if i == None || !l.At(i).HasFault() || l.OfRun(line) != nil {
		return
	}
	x := l.Take(i)
	l.add(x, min(x.Due(), now))
}

// EndSchedules removes all of them.
func (l *List) EndSchedules() { l.remove(func(x Item) bool { return x.IsSchedule() }) }

// Run returns the line of the schedule to whose run the turn of the item belongs; empty if to none.
func (x *Item) Run() string {
	switch {
	case !pending.Repeats(x.stored.Head):
		return ""
	case x.stored.Call == "" && !x.KeepsSender():
		return x.stored.From
	}
	if h := x.Head(); !h.Ended {
		return h.Repeat
	}
	return ""
}

// OfRun returns a call or a postponed command that keeps the run of a schedule from ending; nil if
// there is none.
func (l *List) OfRun(line string) *Item {
	i := l.Find(func(x *Item) bool { return (x.stored.Call != "" || x.IsPostponed()) && x.Run() == line })
	if i == None {
		return nil
	}
	return l.At(i)
}
