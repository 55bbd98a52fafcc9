package items

import (
	"cmp"
	"slices"
	"sort"

	"github.com/sheaf-go/sheaf/internal/entities/pending"
)

// None stands for no item, in place of an index.
const None = -1

// List changes the items of one entity in place, during one turn. The costs of a long list lie in
// searches for a sender, a timer or a call: to take the first item or add a last one is quick.
//
// An index, and a pointer to an item, hold until the next move.
type List struct {
	key    string
	stored *[]Item
	busy   *bool

	// A state has no room for the counts. So the first question of a turn makes them, and each change
	// keeps them right, or drops them.
	counted bool
	counts
}

type counts struct {
	holderAt int
	queued   QueueSize
	reviews  int // 0 or 1
	astir    int // see [Item.isAstir]
}

// NewList returns the list of the entity with a key, from two fields of its state.
func NewList(key string, stored *[]Item, busy *bool) List {
	return List{key: key, stored: stored, busy: busy}
}

// All returns the items, in the order in which they are due.
func (l *List) All() []Item { return *l.stored }

// Len returns their number.
func (l *List) Len() int { return len(*l.stored) }

// At returns the one at an index.
func (l *List) At(i int) *Item { return &(*l.stored)[i] }

// Find returns the index of the first item that matches, or [None].
func (l *List) Find(matches func(*Item) bool) int { return Find(l.All(), matches) }

// Find is [List.Find] for the items that a turn has found.
func Find(all []Item, matches func(*Item) bool) int {
	for i := range all {
		if matches(&all[i]) {
			return i
		}
	}
	return None
}

// FirstDue returns when the first item that matches is due. Without one, that time never comes.
func (l *List) FirstDue(matches func(*Item) bool) int64 {
	if i := l.Find(matches); i != None {
		return l.At(i).Due()
	}
	return withoutTime
}

// IsBusy reports whether the entity was busy after its last turn, or a move of this one may have made it so.
func (l *List) IsBusy() bool { return *l.busy }

func (l *List) markBusy() { *l.busy = true }

// Tend ends the turn of an entity that is marked as busy, which it may find free.
func (l *List) Tend() {
	l.tendReview()
	*l.busy = l.keepsBusy()
}

func (l *List) keepsBusy() bool { return l.Holder() != None || l.Queue().Count > 0 || l.IsAstir() }

// EndTurn follows the last move of a turn, and [List.Tend] if that was needed.
func (l *List) EndTurn() {
	if l.Len() == 0 {
		*l.stored = nil // an empty list would be stored
	}
	l.checkInTests()
}

func (l *List) count() {
	if l.counted {
		return
	}
	l.counted = true
	l.counts = counts{holderAt: None}
	for i := range l.All() {
		l.countIn(i)
	}
}

func (l *List) countIn(i int) {
	if l.At(i).IsHolder() {
		l.holderAt = i
	}
	l.tally(l.At(i), 1)
}

// tally counts an item with a sign.
func (c *counts) tally(x *Item, sign int) {
	switch x.stored.From {
	case pending.InQueue:
		c.queued.add(x, sign)
	case pending.Review:
		c.reviews += sign
	}
	if x.isAstir() {
		c.astir += sign
	}
}

// dueBy returns the number of items that are due by a time.
func (l *List) dueBy(at int64) int {
	all := l.All()
	return sort.Search(len(all), func(i int) bool { return all[i].Due() > at })
}

// add makes an item due at a time, behind all others of that time.
func (l *List) add(x Item, at int64) {
	x.stored.At = at
	l.insert(l.dueBy(at), x)
}

// addFirst puts an item before all others, and makes it due at once.
func (l *List) addFirst(x Item) {
	x.makeDueBy(atOnce)
	x.stored.At = atOnce
	l.insert(0, x)
}

func (l *List) insert(i int, x Item) {
	*l.stored = slices.Insert(l.All(), i, x)
	if l.holderAt >= i {
		l.holderAt++
	}
	l.countIn(i)
}

// move makes an item due at a time, before all others of that time. It never needs a larger list.
func (l *List) move(i int, at int64) {
	all, to := l.All(), l.dueBy(at-1)
	x := all[i]
	x.stored.At = at
	if to > i {
		to--
		copy(all[i:], all[i+1:to+1])
	} else {
		copy(all[to+1:], all[to:i])
	}
	all[to] = x
	l.counted = false
}

// Take removes an item for another move, and leaves the others as they are. See [List.End] for one
// that does not come back.
func (l *List) Take(i int) Item {
	all := l.All()
	x := all[i]
	switch {
	case len(all) == 1:
		*l.stored = nil
	case i < len(all)/2:
		copy(all[1:], all[:i])
		all[0] = Item{}
		*l.stored = all[1:]
	default:
		*l.stored = slices.Delete(all, i, i+1)
	}

	if l.holderAt == i {
		l.holderAt = None
	} else if l.holderAt > i {
		l.holderAt--
	}
	l.tally(&x, -1)
	return x
}

// remove takes all items that match.
func (l *List) remove(matches func(Item) bool) { l.reset(slices.DeleteFunc(l.All(), matches)) }

// reset replaces all items.
func (l *List) reset(all []Item) {
	*l.stored = all
	l.counted = false
}

// sort follows a change of many times.
func (l *List) sort() {
	slices.SortStableFunc(l.All(), byTime)
	l.counted = false
}

func byTime(a, b Item) int { return cmp.Compare(a.stored.At, b.stored.At) }
