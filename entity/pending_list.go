package entity

import (
	"cmp"
	"slices"
	"sort"

	"github.com/sheaf-go/sheaf/internal/entities/pending"
)

// itemList changes the field Pending of a state during one turn. That is sorted by time. Among equal
// times, and so among the commands that wait after others, it keeps the order of arrival. The costs of
// a long list lie in searches for a sender, a timer or a call: to take the first or add a last one is quick.
//
// The list knows its holder and the size of its queue. A state has no room for these, so the first
// question of a turn counts them, and each change keeps them right. An item must be taken out before
// it becomes a holder or queued, or ceases to be.
type itemList struct {
	stored *[]Pending

	counted  bool
	holderAt int
	queued   queueSize
	reviews  int // 0 or 1
	astir    int // see [Pending.isAstir]
}

// queueSize is that of the queued commands.
type queueSize struct {
	amount        // of all
	inList amount // of their items, among which a stretch is one
}

type amount struct{ count, bytes int }

// add counts a queued item with a sign.
func (x *queueSize) add(p *Pending, sign int) {
	commands := amount{1, len(p.Body)}
	if p.isStretch() {
		s := pending.ParseStretch(p.Body)
		commands = amount{s.Count, s.Bytes}
	}
	x.count += sign * commands.count
	x.bytes += sign * commands.bytes
	x.inList.count += sign
	x.inList.bytes += sign * len(p.Body)
}

func (s *bookkeeping) items() *itemList { return &itemList{stored: &s.Pending} }

func (q *itemList) all() []Pending    { return *q.stored }
func (q *itemList) len() int          { return len(*q.stored) }
func (q *itemList) at(i int) *Pending { return &(*q.stored)[i] }

// find returns the index of the first item that matches, or [nothing].
func (q *itemList) find(matches func(*Pending) bool) int {
	for i := range q.all() {
		if matches(q.at(i)) {
			return i
		}
	}
	return nothing
}

// holder returns the index of the command that holds the entity, or [nothing].
func (q *itemList) holder() int {
	q.count()
	return q.holderAt
}

func (q *itemList) queue() queueSize {
	q.count()
	return q.queued
}

func (q *itemList) isBusy() bool { return q.holder() != nothing || q.queue().count > 0 || q.isAstir() }

// isAstir reports whether a postponed command has yet to see the state.
func (q *itemList) isAstir() bool {
	q.count()
	return q.astir > 0
}

func (q *itemList) hasReview() bool {
	q.count()
	return q.reviews > 0
}

func (q *itemList) count() {
	if q.counted {
		return
	}
	q.counted = true
	q.holderAt = nothing
	q.queued = queueSize{}
	q.reviews, q.astir = 0, 0
	for i := range q.all() {
		q.countIn(i)
	}
}

func (q *itemList) countIn(i int) {
	switch p := q.at(i); p.kind() {
	case pending.HolderItem:
		q.holderAt = i
	case pending.QueuedItem:
		q.queued.add(p, 1)
	case pending.WaiterItem, pending.ReviewItem:
		q.countWaiter(p, 1)
	}
}

// countWaiter counts an item with a sign, if it is a postponed command or their review.
func (q *itemList) countWaiter(p *Pending, sign int) {
	if p.isReview() {
		q.reviews += sign
	}
	if p.isAstir() {
		q.astir += sign
	}
}

// queuedSince returns when the first queued command has arrived; 0 if there is none.
func (q *itemList) queuedSince() int64 {
	if q.queue().count == 0 {
		return 0
	}
	return q.at(q.find((*Pending).isQueued)).Since
}

// lastQueuedAt returns when the last queued command is due; 0 if there is none.
func (q *itemList) lastQueuedAt() int64 {
	for i := q.len() - 1; q.queue().count > 0; i-- {
		switch p := q.at(i); {
		case p.isStretch():
			return pending.ParseStretch(p.Body).LastAt
		case p.isQueued():
			return p.At
		}
	}
	return 0
}

// dueBy returns the number of items that are due by a time.
func (q *itemList) dueBy(at int64) int {
	all := q.all()
	return sort.Search(len(all), func(i int) bool { return all[i].At > at })
}

// add puts an item behind all that are due by its time.
func (q *itemList) add(p Pending) { q.insert(q.dueBy(p.At), p) }

// addFirst puts an item before all others, and makes it due at once.
func (q *itemList) addFirst(p Pending) {
	p.makeDueBy(atOnce)
	p.At = atOnce
	q.insert(0, p)
}

func (q *itemList) insert(i int, p Pending) {
	*q.stored = slices.Insert(q.all(), i, p)
	if q.holderAt >= i {
		q.holderAt++
	}
	q.countIn(i)
}

// move makes an item due at a time, before all others of that time. It never needs a larger list.
func (q *itemList) move(i int, at int64) {
	all, to := q.all(), q.dueBy(at-1)
	p := all[i]
	p.At = at
	if to > i {
		to--
		copy(all[i:], all[i+1:to+1])
	} else {
		copy(all[to+1:], all[to:i])
	}
	all[to] = p
	q.counted = false
}

// take removes one, and leaves the others as they are.
func (q *itemList) take(i int) Pending {
	all := q.all()
	p := all[i]
	switch {
	case len(all) == 1:
		*q.stored = nil
	case i < len(all)/2:
		copy(all[1:], all[:i])
		all[0] = Pending{}
		*q.stored = all[1:]
	default:
		*q.stored = slices.Delete(all, i, i+1)
	}

	if q.holderAt == i {
		q.holderAt = nothing
	} else if q.holderAt > i {
		q.holderAt--
	}
	if p.isQueued() {
		q.queued.add(&p, -1)
	}
	q.countWaiter(&p, -1)
	return p
}

// remove takes all items that match.
func (q *itemList) remove(matches func(Pending) bool) {
	*q.stored = slices.DeleteFunc(q.all(), matches)
	q.counted = false
}

// reset replaces all items.
func (q *itemList) reset(all []Pending) {
	*q.stored = all
	q.counted = false
}

// sort follows a change of many times.
func (q *itemList) sort() {
	slices.SortStableFunc(q.all(), func(a, b Pending) int { return cmp.Compare(a.At, b.At) })
	q.counted = false
}

// end removes one for good. If other commands have waited for it, the first of them is now due.
func (q *itemList) end(i int) { q.endAll([]int{i}) }

// endAll is end for several indexes.
func (q *itemList) endAll(indexes []int) {
	var senders []string
	slices.Sort(indexes)
	for _, i := range slices.Backward(indexes) {
		if p := q.take(i); p.kind() == pending.WaitingItem && p.At != afterThat {
			senders = append(senders, p.From)
		}
	}
	for _, from := range senders {
		q.advance(from)
	}
}

// advance makes the first command of a sender due, if that waits only for an earlier one that is gone.
func (q *itemList) advance(from string) {
	all := q.all()
	i := q.find(func(p *Pending) bool { return p.From == from })
	if i == nothing || all[i].At != afterThat {
		return
	}

	// Only the items before it move, so that a long line of one sender runs in linear time.
	next := all[i]
	next.At = atOnce
	copy(all[1:], all[:i])
	all[0] = next
	q.counted = false
}

// holds reports whether a command of a sender waits.
func (q *itemList) holds(from string) bool {
	for i := q.len() - 1; i >= 0; i-- {
		if q.at(i).From == from {
			return true
		}
	}
	return false
}

// holdBack makes all commands of a sender wait that are not in the queue, since an earlier one is about
// to be put before them.
func (q *itemList) holdBack(from string) {
	i := q.find(func(p *Pending) bool { return p.From == from && p.At != afterThat })
	if i == nothing {
		return
	}
	p := q.take(i)
	p.At = afterThat
	q.insert(q.dueBy(afterThat-1), p)
}
