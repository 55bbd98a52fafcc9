package work

import (
	"iter"
	"slices"

	"github.com/sheaf-go/sheaf/internal/entities/waiters"
)

// Work is all that is pending in one entity. Its methods only read, and see only what is in the state.
// A pointer to an item holds until the next move.
type Work struct {
	timers shelf
	calls  []Item
	orders int64 // counts the numbers that [Due].Order has used

	*waiting
}

// waiting has the places that most entities never need.
type waiting struct {
	schedules []Item
	presences []Item

	ready  []Item
	behind shelf
	halted []string // lines whose next commands cannot be read; see [Desk.halt]

	queue  []Item
	queued QueueSize

	holder []Item // at most one
	steps  []Item
	drafts []Draft

	resting   shelf
	woken     []Item
	stalled   []Item
	review    waiters.Review
	reviewDue Due // zero while there is no review

	older *olderList // nil unless it has yet to be converted; all places are then empty
}

// These stand in for the parts that an entity lacks, so that reading needs no check. Nothing changes them.
//
//nolint:gochecknoglobals // see above
var (
	noWaiting = new(waiting)
	noWork    = &Work{waiting: noWaiting}
)

// In returns the items of a place that are in the state, in their order.
func (w *Work) In(p Place) []Item {
	if p == Review {
		return nil
	}
	return *w.itemsOf(p)
}

func (w *Work) itemsOf(p Place) *[]Item {
	switch p {
	case Schedules:
		return &w.schedules
	case Presences:
		return &w.presences
	case Ready:
		return &w.ready
	case Queue:
		return &w.queue
	case Holder:
		return &w.holder
	case Woken:
		return &w.woken
	case Stalled:
		return &w.stalled
	case Calls:
		return &w.calls
	case Steps:
		return &w.steps
	default:
		return &w.shelfOf(p).items
	}
}

// At returns nil for the review, and for an item that is a row.
func (w *Work) At(r Ref) *Item {
	all := w.In(r.Place)
	if i, found := search(all, r.Due); found {
		return &all[i]
	}
	return nil
}

// search returns the index at which an item with some time and order is, or belongs.
func search(all []Item, due Due) (i int, found bool) {
	end := len(all)
	for i < end {
		if middle := (i + end) / 2; all[middle].due.isBefore(due) {
			i = middle + 1
		} else {
			end = middle
		}
	}
	return i, i < len(all) && all[i].due == due
}

// dueBy returns those of some items that are due by a time.
func dueBy(all []Item, at int64) []Item {
	n, _ := search(all, lastOf(at))
	return all[:n]
}

// Find returns an item of some places that matches, or nil. That is the one which is due first, or if none
// has a time, the first in the order of the places.
func (w *Work) Find(matches func(*Item) bool, places ...Place) (found *Item) {
	for _, p := range places {
		if found != nil && !p.IsTimed() {
			break
		}
		all := w.In(p)
		for i := 0; i < len(all) && (found == nil || all[i].due.isBefore(found.due)); i++ {
			if matches(&all[i]) {
				found = &all[i]
			}
		}
	}
	return found
}

// All yields the items in the state, place by place.
func (w *Work) All() iter.Seq[*Item] {
	return func(yield func(*Item) bool) {
		for p := Timers; p <= lastPlace; p++ {
			for i := range w.In(p) {
				if !yield(&w.In(p)[i]) {
					return
				}
			}
		}
	}
}

// timed returns a copy of the items in the state that have a time, in the order in which they are due.
func (w *Work) timed() []Item {
	var all []Item
	for p := Timers; p.IsTimed(); p++ {
		all = append(all, w.In(p)...)
	}
	sortByDue(all)
	return all
}

func sortByDue(all []Item) { slices.SortFunc(all, func(a, b Item) int { return a.due.compare(b.due) }) }

// InState counts the items in the state. A stretch is one, and so are a draft and the review.
func (w *Work) InState() int {
	n := len(w.timers.items) + len(w.calls)
	if w.waiting == noWaiting {
		return n
	}
	if w.HasReview() {
		n++
	}
	n += len(w.schedules) + len(w.ready) + len(w.behind.items) + len(w.queue) + len(w.holder) + len(w.steps)
	return n + len(w.resting.items) + len(w.woken) + len(w.stalled) + len(w.drafts) + len(w.presences)
}

// Len is [Work.InState] with the rows of the shelves.
func (w *Work) Len() int {
	return w.InState() + w.timers.rowCount() + w.resting.rowCount() + w.behind.rowCount()
}

// IsEmpty reports whether nothing is pending.
func (w *Work) IsEmpty() bool { return w == noWork || w.Len() == 0 }

// IsBusy reports whether new commands have to queue: the entity has a holder, a draft or a queue, or a waiter
// has yet to see its state.
func (w *Work) IsBusy() bool {
	return w.waiting != noWaiting && (len(w.holder) > 0 || len(w.drafts) > 0 || len(w.queue) > 0 || w.IsAstir())
}

// HasCommands reports whether anything waits that has come to the entity, in whatever way.
func (w *Work) HasCommands() bool { return w.IsBusy() || w.HasWaiters() || len(w.ready) > 0 }

// First returns what is due first; the zero Ref if nothing has a time.
func (w *Work) First() Ref { return earlier(w.firstBesideReview(), w.reviewRef()) }

func (w *Work) firstBesideReview() Ref {
	first := w.timers.firstRow(Timers)
	for p := Timers; p < Review && (p == Timers || w.waiting != noWaiting); p++ {
		if all := w.In(p); len(all) > 0 {
			first = earlier(first, all[0].Ref())
		}
	}
	return first
}

// timeOf returns when something is due; [Never] for the zero Ref.
func timeOf(r Ref) int64 {
	if !r.Exists() {
		return Never
	}
	return r.At
}

// FirstDue returns the time of [Work.First], or [Never].
func (w *Work) FirstDue() int64 { return timeOf(w.First()) }
