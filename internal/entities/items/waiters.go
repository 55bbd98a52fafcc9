package items

import (
	"cmp"
	"slices"

	"github.com/sheaf-go/sheaf/internal/base/errkind"
	"github.com/sheaf-go/sheaf/internal/entities/pending"
	"github.com/sheaf-go/sheaf/internal/entities/waiters"
)

// This file has the postponed commands, and review.go the item that is due for those that rest. They
// rest in the order of their tickets, behind all timers.

// HasWaiters reports whether a command is postponed.
func (l *List) HasWaiters() bool { return l.HasLine(pending.Waiter) }

// resting returns the range of the commands that rest.
func (l *List) resting() (from, to int) { return l.dueBy(firstResting), l.firstWithoutTime() }

// HasResting reports whether a command rests. That is quick, since each turn that may change a state asks.
func (l *List) HasResting() bool {
	if l.Len() < 2 || l.At(l.Len()-1).Due() < firstResting {
		return false
	}
	from, to := l.resting()
	return from < to && l.At(from).IsPostponed()
}

// IsAstir reports whether a postponed command has yet to see the state.
func (l *List) IsAstir() bool {
	l.count()
	return l.astir > 0
}

// IsCrowded reports whether some items leave no room for another postponed command.
func IsCrowded(all []Item) bool {
	var postponed Amount
	for i := range all {
		if x := &all[i]; x.IsPostponed() {
			postponed.Count++
			postponed.Bytes += len(x.stored.Body) + len(x.stored.Head)
		}
	}
	return postponed.Reaches(waiters.MaxCount, waiters.MaxBytes)
}

// Postponement says how a command begins to rest.
type Postponement struct {
	Wait    pending.Wait // whose course has its ticket and its deadline
	Watches bool         // it reads more than the state
	Release uint32       // see [waiters.Review]
	Now     int64
}

// Postpone lets a new command rest, and makes the review due for it.
func (l *List) Postpone(x Item, p *Postponement) {
	course := &p.Wait.Course
	x.SetWait(&p.Wait)
	x.stored.Head = slices.Clone(x.stored.Head) // without the spare room, since it may rest for days
	x.stored.From = pending.Waiter
	x.stored.Since = course.Since
	l.add(x, firstResting+int64(course.Ticket))

	l.editReview(p.Release, func(r *waiters.Review, at int64) int64 {
		r.Admit(p.Release)
		r.Expect(course.Deadline)
		if p.Watches {
			r.Watch(course.Since)
		}
		return min(at, r.Next(p.Now))
	})
}

// Wake makes the command at an index due at once if it rests, behind the others that are.
func (l *List) Wake(i int) {
	if l.At(i).Due() > firstResting {
		l.Hasten(i)
	}
	l.markBusy()
}

func (x *Item) markExpired() {
	x.EditWait(func(w *pending.Wait) { w.Course.Marks |= pending.Expired })
}

// Doom lets the commands at some indexes, which have begun, be refused as soon as the entity is free.
// Only then can their clean-ups follow at once.
func (l *List) Doom(why *errkind.Error, indexes ...int) {
	for _, i := range indexes {
		x := l.At(i)
		x.forgive()
		x.EditHead(func(h *pending.Head) { h.Failure = cmp.Or(h.Failure, why) })
		x.stored.At = atOnce
		l.markBusy()
	}
	l.sort()
}

// TurnAway is [List.End] for a command that has not had its turn, and so may be the last that rests.
func (l *List) TurnAway(i int) {
	if l.At(i).IsPostponed() {
		l.markBusy() // so that Tend looks at its review
	}
	l.End(i)
}
