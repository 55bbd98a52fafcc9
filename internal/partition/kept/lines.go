package kept

import (
	"maps"
	"slices"
)

// MaxWaiting is the bytes of waiting work in a member from which the inputs stop that have brought it (I8).
const MaxWaiting = 64 << 20

// Line is the waiting work of one key. It is never empty.
type Line struct {
	First *Item // the oldest event; nil if only a timer waits
	last  *Item

	// Timer is that of the key, once it has been due. The key's slot then has none.
	Timer *Item
}

// lines is the part of a [Book] for waiting work.
type lines struct {
	byKey   map[string]*Line
	waiting int            // items
	bytes   map[string]int // of these, by origin
	total   int            // the sum of those
	example *Item          // one that has failed; nil if it must be sought

	origin, reason recent
}

// Keys counts the keys whose work waits.
func (b *Book) Keys() int { return len(b.byKey) }

// WaitingKeys returns those keys, in another order each time.
func (b *Book) WaitingKeys() []string { return slices.Collect(maps.Keys(b.byKey)) }

// LineOf returns the line of an encoded key; nil if none of its work waits.
func (b *Book) LineOf(key string) *Line { return b.byKey[key] }

// HasRoomToShow reports whether another waiting event may have its field Line. The first ones are enough to
// find a bug, and a crowd would only reach the bound sooner.
func (b *Book) HasRoomToShow() bool { return b.total < MaxLetters }

// HasEventOf reports whether an event of one opening of a producer waits in a line.
func (b *Book) HasEventOf(l *Line, origin string, generation uint64) bool {
	if b.bytes[origin] == 0 { // the usual case, since callers share a producer that only asks
		return false
	}
	for x := l.First; x != nil; x = x.next {
		if x.Origin == origin && x.Generation == generation {
			return true
		}
	}
	return false
}

// Wait stores an event behind the others of its key, or a timer in place of any other.
func (b *Book) Wait(x *Item, now When) {
	if l := b.byKey[x.Key]; x.Sort == Timer && l != nil && l.Timer != nil {
		b.End(l.Timer, now)
	}
	x.Origin = b.origin.share(x.Origin)
	x.Reason = b.reason.share(x.Reason)
	b.add(x, now)
	b.lineUp(x)
}

func (b *Book) lineUp(x *Item) {
	l := b.byKey[x.Key]
	if l == nil {
		l = new(Line)
		setIn(&b.byKey, x.Key, l)
	}
	switch {
	case x.Sort == Timer:
		l.Timer = x
	case l.First == nil:
		l.First = x
		l.last = x
	default:
		x.Key = l.last.Key // shares its memory
		l.last.next = x
		l.last = x
	}
	b.weigh(x, +1)
}

// Failed stores how a try has ended that has found another fault than the one before.
func (b *Book) Failed(x *Item, fault Fault, reason string, now When) {
	b.weigh(x, -1)
	x.Fault = fault
	x.Reason = b.reason.share(reason)
	b.weigh(x, +1)
	b.change(x, now)
}

// End removes the timer or the first event of a line.
func (b *Book) End(x *Item, now When) {
	l := b.byKey[x.Key]
	if x.Sort == Timer {
		l.Timer = nil
	} else {
		l.First = x.next
	}
	if l.First == nil && l.Timer == nil {
		delete(b.byKey, x.Key)
	}
	b.leave(x, now)
}

// leave ends an item that is no longer in its line.
func (b *Book) leave(x *Item, now When) {
	b.weigh(x, -1)
	b.end(x, now)
	if b.waiting == 0 {
		b.lines = lines{} // a map keeps the memory of its longest time
	}
}

// weigh follows the arrival of an item with +1, and its end with -1.
func (b *Book) weigh(x *Item, sign int) {
	b.waiting += sign
	b.total += sign * x.size()
	setIn(&b.bytes, x.Origin, b.bytes[x.Origin]+sign*x.size())
	if b.bytes[x.Origin] == 0 {
		delete(b.bytes, x.Origin)
	}
}

func (b *Book) dropWaiting(selects func(*Item) bool, now When) {
	for _, l := range b.byKey {
		if l.Timer != nil && selects(l.Timer) {
			b.End(l.Timer, now)
		}
		for l.First != nil && selects(l.First) {
			b.End(l.First, now)
		}

		// The first event stays, and so does the line.
		for l.last = l.First; l.last != nil && l.last.next != nil; {
			x := l.last.next
			if !selects(x) {
				l.last = x
				continue
			}
			l.last.next = x.next
			b.leave(x, now)
		}
	}
}

// failedItem returns waiting work that has failed, and the same until that ends; nil if none is first in its line.
func (b *Book) failedItem() *Item {
	if b.example != nil && !b.example.hasEnded {
		return b.example
	}
	b.example = nil
	for _, l := range b.byKey {
		for _, x := range []*Item{l.Timer, l.First} {
			if x != nil && x.Fault != Untried {
				b.example = x
				return x
			}
		}
	}
	return nil
}
