package items

import "github.com/sheaf-go/sheaf/internal/entities/pending"

// The holder is due when it is to run again, to be tried again, or to warn. While it holds its entity,
// its index says nothing about the order of the other items.

// Holder returns the index of the command that holds the entity, or [None].
func (l *List) Holder() int {
	l.count()
	return l.holderAt
}

// IsHeld reports whether there is one. It spares a free entity the search.
func (l *List) IsHeld() bool { return l.IsBusy() && l.Holder() != None }

// Hold makes a new command the holder. It is not due for anything until [List.Plan] or [List.Resume].
func (l *List) Hold(x Item) {
	x.stored.From = pending.Holder
	l.add(x, 0)
	l.markBusy()
}

// HoldAtOnce makes a new command the holder, which runs before anything else.
func (l *List) HoldAtOnce(x Item) {
	x.stored.From = pending.Holder
	l.addFirst(x)
	l.markBusy()
}

// Rehearse stores a holder that a test runs to its end within one turn, so the entity is never busy.
func (l *List) Rehearse(w *pending.Wait, now int64) {
	holder := Item{pending.Stored{From: pending.Holder, To: l.key, Since: now}}
	holder.SetWait(w)
	l.add(holder, withoutTime)
}

// Plan puts back the holder that was taken, to be due at a time, behind all others of that time.
func (l *List) Plan(holder Item, at int64) { l.add(holder, at) }

// Resume is [List.Plan] for one that is to run at once.
func (l *List) Resume(holder Item) { l.add(holder, atOnce) }

// ForgiveHolder ends the fault of the holder, which has run or need not run any more.
func (l *List) ForgiveHolder() { l.At(l.Holder()).forgive() }

// RetryHolder is [List.ForgiveHolder] for one that may well fail in the same way. Its pauses go on growing.
func (l *List) RetryHolder() {
	holder := l.At(l.Holder())
	repeats := holder.stored.Repeats
	holder.forgive()
	holder.stored.Repeats = repeats
}

// Release follows once the holder has left the list, and removes its steps. A call that still runs is
// left to its Done. The timers that it has detained and the queue are then due.
func (l *List) Release(m Moment) {
	for i := range l.All() {
		if x := l.At(i); x.kind() == pending.StepCallItem {
			x.stored.From = ""
		} else if x.IsDetained() {
			x.EditHead(func(h *pending.Head) { h.Wait = "" })
		}
	}
	l.remove(func(x Item) bool { return x.IsStep() })
	l.makeQueueDue(m)
}
