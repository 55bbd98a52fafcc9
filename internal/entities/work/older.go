package work

import (
	"cmp"
	"math"
	"slices"

	"github.com/sheaf-go/sheaf/internal/codec"
	"github.com/sheaf-go/sheaf/internal/entities/pending"
	"github.com/sheaf-go/sheaf/internal/entities/waiters"
)

// Up to format 10 the work was one list, sorted by time, in which an item's place followed from its sender and
// its time. This file converts such a list. A row of the backlog still has the form of such an item, and so
// has what the tools show; see [List].

// olderList is such a list, as it was stored.
type olderList []pending.Stored

var listCodec = codec.New[olderList]() //nolint:gochecknoglobals // it never changes, and is costly to make

// The times of a list that say something else. Calls and steps have [Never].
const (
	firstResting = Never - 1<<46 // plus its ticket is the time of a command that rests
	afterThat    = math.MaxInt64 // is that of a command that is behind in its line
)

func (p *Pending) unmarshalList(data []byte, unmarshal func([]byte, *olderList) error) error {
	var list olderList
	err := unmarshal(data, &list)
	p.work = nil
	if len(list) > 0 {
		p.work = &Work{waiting: &waiting{older: &list}}
	}
	return err
}

// PlaceOf returns the place of an item of a list.
func PlaceOf(x *pending.Stored) Place {
	switch {
	case x.From == "" && x.Call == "":
		return Timers
	case x.From == "":
		return Calls
	case x.From == pending.InQueue:
		return Queue
	case x.From == pending.Holder, x.From == pending.Drafted:
		return Holder
	case pending.IsStep(x.From):
		return Steps
	case x.From == pending.Review:
		return Review
	case x.From == pending.Waiter && x.Fault != "":
		return Stalled
	case x.From == pending.Waiter && x.At < firstResting:
		return Woken
	case x.From == pending.Waiter:
		return Resting
	case pending.IsSchedule(x.From, x.Head):
		return Schedules
	case x.Link() != "":
		return Presences
	case x.At == afterThat:
		return Behind
	}
	return Ready
}

// itemOf converts an item of a list. Only one that rests gets its order.
func itemOf(stored *pending.Stored) Item {
	x := Item{
		place: PlaceOf(stored), isRunning: stored.From == pending.RunningStep,
		name: stored.Name, body: stored.Body, head: stored.Head, to: stored.To, timer: stored.Timer,
		call: stored.Call, since: stored.Since, line: stored.From, fault: stored.Fault, tries: stored.Repeats,
	}
	if x.place.IsTimed() {
		x.due.At = stored.At
	} else if x.place == Resting {
		x.due.Order = stored.At - firstResting
	}
	return x
}

func (list *olderList) convert() *Work {
	w := &Work{waiting: noWaiting}
	for i := range *list {
		x := itemOf(&(*list)[i])
		if x.place != Resting {
			x.due = w.behindAll(x.due.At, x.width())
		}
		if x.place != Review {
			w.insert(x)
			continue
		}
		w.own(Review)
		w.review = waiters.ParseReview(x.body)
		w.reviewDue = x.due
	}
	return w
}

// rewrite leaves it a list, since only a turn knows enough to convert that of release v0.3.0.
func (list *olderList) rewrite(change func(*Item) error) error {
	for i := range *list {
		stored := &(*list)[i]
		x := itemOf(stored)
		if err := change(&x); err != nil {
			return err
		}
		stored.Body, stored.Head = x.body, x.head
	}
	return nil
}

// Listed returns it as an item of a list.
func (x *Item) Listed() pending.Stored {
	stored := pending.Stored{
		At: x.due.At, Name: x.name, Body: x.body, Repeats: x.tries, To: x.to, Timer: x.timer,
		Call: x.call, Since: x.since, From: x.Line(), Fault: x.fault, Head: x.head,
	}
	switch x.place {
	case Resting:
		stored.At = firstResting + x.due.Order
	case Calls, Steps, Presences:
		stored.At = Never
	case Behind:
		stored.At = afterThat
	default:
	}
	return stored
}

// List returns the items in the state of the entity with a key, and its review, as one list in their order.
func List(key string, p Pending) []pending.Stored {
	if p.work != nil && p.work.older != nil {
		return slices.Clone(*p.work.older)
	}
	w := Of(p)
	all := w.timed()
	reviewAt, _ := search(all, w.reviewDue)
	untimed := slices.Concat(w.calls, w.steps)
	sortByDue(untimed)
	all = slices.Concat(all, w.resting.items, untimed, w.presences, w.behind.items)

	list := make([]pending.Stored, len(all), len(all)+1)
	for i := range all {
		list[i] = all[i].Listed()
	}
	if w.HasReview() {
		review := pending.Stored{At: w.reviewDue.At, From: pending.Review, Name: pending.ReviewName, To: key}
		review.Body = w.review.Encode()
		list = slices.Insert(list, reviewAt, review)
	}
	for i := range w.drafts {
		list = append(list, w.drafts[i].listed(key))
	}
	return list
}

// Upgrade prepares a list of release v0.3.0 for [Open]. That kept no order, and no senders: a command that
// waited in the entity with a key had been due in vain, or had no timer. All of these get one sender, and
// numbers; see [Item.Number].
func Upgrade(p Pending, key, sender string, lastNumber *uint64) {
	if p.work == nil || p.work.older == nil {
		return
	}
	list, next := *p.work.older, int64(AtOnce)
	for i := range list {
		switch x := &list[i]; {
		case x.Call != "":
			x.At = Never
		case x.Repeats == 0 && x.Timer != 0:
		case x.To == key:
			numbered := itemOf(x)
			numbered.Number(lastNumber)
			x.From, x.At, x.Head = sender, next, numbered.head
			next = afterThat
		default:
			x.At = AtOnce // it now waits in its receiver
		}
	}
	slices.SortStableFunc(list, func(a, b pending.Stored) int { return cmp.Compare(a.At, b.At) })
}

// MarkOlderRetry moves what the fault of a waiting command says about its earlier tries into its flags. It must
// precede each change of that fault.
func (x *Item) MarkOlderRetry() {
	if flags := pending.FlagsOfRetry(x.fault); flags != 0 {
		x.Mark(flags)
	}
}

// IsStray reports whether it is a refusal that release v0.8.0 could not deliver; see [pending.IsStray].
func (x *Item) IsStray() bool { return pending.IsStray(x.line) }

// goneLife is the life of no entity. Release v0.8.0 gave it to a stray whose sender was deleted.
const goneLife = math.MaxUint64 - 1
