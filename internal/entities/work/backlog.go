package work

import (
	"slices"

	"github.com/sheaf-go/sheaf/internal/entities/pending"
)

// This file moves queued commands between the state and the [pending.Backlog]. One item of the queue, a
// stretch, stands for many rows. It has a number of [Due].Order for each, so they return to its very place.

// ShortQueue is the number of commands that queue without a backlog, and that return from it at once.
const ShortQueue = 4

// IsStretch reports whether it stands for rows of the backlog. Any other queued item has a head.
func (x *Item) IsStretch() bool { return x.IsQueued() && len(x.head) == 0 }

func (x *Item) stretch() pending.Stretch { return pending.ParseStretch(x.body) }

// width returns how many numbers of [Due].Order it takes.
func (x *Item) width() int64 {
	if x.IsStretch() {
		return int64(x.stretch().Count)
	}
	return 1
}

// endStretchBy lets all commands of a stretch be due by a time.
func (x *Item) endStretchBy(at int64) {
	if !x.IsStretch() {
		return
	}
	if s := x.stretch(); s.LastAt > at {
		s.LastAt = at
		s.Open = false
		x.body = s.Encode()
	}
}

func (d *Desk) useBacklog(change func(pending.Backlog) error) (err error) {
	before := *d.storage.Head
	*d.storage.Head, err = pending.UseBacklog(d.key, before, d.storage.Pager.Pages(), change)
	d.hasMovedRows = d.hasMovedRows || *d.storage.Head != before
	return err
}

// EnqueueAsRow is [Desk.Enqueue] for a command that nothing has to find, behind a queue that is not short.
// It reports false and changes nothing if the backlog has no room.
func (d *Desk) EnqueueAsRow(x Item, m Moment) bool {
	x.place = Queue
	x.due.At = d.endOfQueue(m)
	previous := d.lastDueBy(x.due.At)
	var before, stretch pending.Stored
	if previous.Place == Queue {
		before = d.At(previous).Listed()
	}
	var joined bool
	err := d.useBacklog(func(b pending.Backlog) (err error) {
		stretch, joined, err = b.Push(before, x.Listed())
		return err
	})
	switch {
	case err != nil:
		return false
	case joined:
		d.orders++ // for the new row
		d.Take(previous)
		d.put(itemOf(&stretch), Queue, previous.Due)
	default:
		d.add(itemOf(&stretch), Queue, stretch.At)
	}
	return true
}

// MayFold reports whether [Desk.Fold] is likely to move many commands. One item stands for all, or each
// turn would search a queue of steps in vain.
func (w *Work) MayFold() bool {
	return len(w.queue) > 2*ShortQueue && w.queue[len(w.queue)/2].mayBeInBacklog()
}

// Fold moves the commands of an overlong queue to the backlog, as far as they may be rows. It reports
// false and changes nothing if that has no room.
func (d *Desk) Fold() bool {
	// No stretch may enclose a timer. The rows are only read: after a false, a method runs, whose turn may fail.
	last := d.lastQueuedAt()
	all, isRead := d.firstRows(Timers, func(x *Item, _ int) bool { return x.due.At <= last })
	if !isRead {
		return false
	}
	all = append(all, d.timed()...)
	sortByDue(all)

	var folded []Item
	err := d.useBacklog(func(b pending.Backlog) error {
		var previous pending.Stored
		for i, x := range all {
			if i < ShortQueue || !x.mayBeInBacklog() {
				folded = append(folded, x)
				previous = x.Listed()
				continue
			}
			stretch, joined, err := b.Push(previous, x.Listed())
			if err != nil {
				return err
			}
			if joined {
				folded[len(folded)-1].body = stretch.Body
			} else {
				folded = append(folded, itemOf(&stretch))
				folded[len(folded)-1].due = x.due
			}
			previous = stretch
		}
		return nil
	})
	if err != nil {
		return false
	}
	d.takeAll(Queue, always)
	for _, x := range folded {
		if x.IsQueued() {
			d.insert(x)
		}
	}
	return true
}

// mayBeInBacklog reports whether it is a queued command that nothing has to find in the state.
func (x *Item) mayBeInBacklog() bool {
	if !x.IsQueued() || x.IsStretch() || x.IsPasser() || x.HasFault() {
		return false
	}
	h := x.Head()
	w := pending.ParseWait(h.Wait)
	return h.Step == 0 && w.Claim == "" && !w.Flags.Has(pending.GaveWay)
}

// HasRows reports whether some of the work is not in the state.
func (w *Work) HasRows() bool { return w.hasShelfRows() || w.hasStretch() }

func (w *Work) hasStretch() bool { return w.Find((*Item).IsStretch, Queue) != nil }

// Unfold brings all rows into the state, for a reader that is to see them. It writes no page, so the state
// must not be stored with these again.
func (d *Desk) Unfold() error {
	var all []Item
	if d.hasShelfRows() && d.read(func(t tree) { all = d.takeRows(t) }) { // read commits no edit
		d.replaceRows(all)
	}
	if d.damage != nil || !d.hasStretch() {
		return d.damage
	}
	return d.useBacklog(func(b pending.Backlog) error {
		for _, x := range slices.Backward(d.takeAll(Queue, (*Item).IsStretch)) {
			d.putParts(x.due, slices.Collect(b.Commands(x.Listed())))
		}
		return nil
	})
}

// Pop returns the next commands of a stretch to the state. It fails on damaged rows. The other moves leave
// such rows where they are, so that only this one has to report them.
func (d *Desk) Pop(stretch Ref) error {
	return d.divide(stretch, func(b pending.Backlog, whole pending.Stored) []pending.Stored {
		return b.Pop(whole, ShortQueue)
	})
}

// Extract returns the command with a number to the state, and reports whether a stretch has had it.
func (d *Desk) Extract(number uint64) (found bool) {
	for _, x := range slices.Clone(d.queue) {
		if !x.IsStretch() || found {
			continue
		}
		_ = d.divide(x.Ref(), func(b pending.Backlog, whole pending.Stored) []pending.Stored { // see Pop
			parts := b.Extract(whole, number)
			found = len(parts) > 1 || !parts[0].IsStretch()
			return parts
		})
	}
	return found
}

// cutAtTimers cuts each stretch amid which a timer or a schedule is due. All places then have the order in
// which these and the commands would run.
func (d *Desk) cutAtTimers() {
	for i := 0; i < len(d.queue); i++ { //nolint:intrange // the queue grows
		stretch := d.queue[i]
		if !stretch.IsStretch() {
			continue
		}
		timer := d.Find(func(x *Item) bool { return stretch.due.isBefore(x.due) }, Timers, Schedules)
		if timer == nil || timer.due.At >= stretch.stretch().LastAt {
			continue
		}
		_ = d.divide(stretch.Ref(), func(b pending.Backlog, whole pending.Stored) []pending.Stored { // see Pop
			return b.Cut(whole, timer.due.At)
		})
	}
}

// takeFromStretch takes the commands of some senders out of a stretch. It returns them as one item, or none.
func (d *Desk) takeFromStretch(stretch Item, goes func(sender string) bool) (taken []Item) {
	_ = d.divide(stretch.Ref(), func(b pending.Backlog, whole pending.Stored) []pending.Stored { // see Pop
		chosen, others := b.Divide(whole, goes)
		for i := range chosen {
			taken = append(taken, itemOf(&chosen[i]))
		}
		return others
	})
	return taken
}

// divide replaces a stretch by the parts that a function makes of it.
func (d *Desk) divide(stretch Ref, into func(pending.Backlog, pending.Stored) []pending.Stored) error {
	return d.useBacklog(func(b pending.Backlog) error {
		parts := into(b, d.At(stretch).Listed())
		d.Take(stretch)
		d.putParts(stretch.Due, parts)
		return nil
	})
}

// putParts puts the parts of a stretch in its place. An item that was added after them, as the next run of a
// schedule, comes before those that are due later than itself.
func (d *Desk) putParts(due Due, parts []pending.Stored) {
	for len(parts) > 0 && parts[0].At <= due.At {
		x := itemOf(&parts[0])
		d.put(x, Queue, due)
		due.Order += x.width()
		parts = parts[1:]
	}

	// These take their numbers together, so that they go into the queue from the front to the back.
	numbers := int64(0)
	for i := range parts {
		numbers += int64(parts[i].Count())
	}
	order := d.beforeAll(0, numbers).Order
	for i := range parts {
		x := itemOf(&parts[i])
		d.put(x, Queue, Due{parts[i].At, order})
		order += x.width()
	}
}
