package kept

import (
	"cmp"
	"iter"
	"maps"
	"slices"
	"sort"
)

// This file lists the changes of a book for captures, and loads them again. lines.go and letters.go make them.

// Book holds the items of one vnode. The zero Book is empty. It is first loaded, then opened, and only then changed.
type Book struct {
	changes []change // by mark
	stale   int      // changes that a later one of the same item has replaced
	graves  int      // changes that are tombstones
	cleared uint64   // no tombstone has this mark or a lower one
	serial  uint64   // the highest so far

	loaded map[ID]*Item // nil once the book is open
	lines
	letters

	isNews bool // see [Book.HasNews]
}

// change says that the capture with a mark is the first to hold an item as it then was.
type change struct {
	item *Item
	mark uint64
}

func (c change) isStale() bool { return c.item.mark != c.mark }

// When is the moment of a change.
type When struct {
	Mark   uint64 // of the next capture
	Record uint64 // the newest that the vnode knows
}

// Len counts the items.
func (b *Book) Len() int { return len(b.changes) - b.stale - b.graves }

// add stores a new item.
func (b *Book) add(x *Item, now When) {
	b.serial = max(b.serial+1, FirstSerial(now.Record))
	x.Serial = b.serial
	x.born = now.Mark
	b.change(x, now)
}

// change stores an item as it is at the next capture.
func (b *Book) change(x *Item, now When) {
	b.isNews = true
	if x.mark == now.Mark {
		return
	}
	if x.mark != 0 {
		b.stale++
	}
	x.mark = now.Mark
	b.changes = append(b.changes, change{x, now.Mark})
	b.tidy()
}

// end replaces an item by its tombstone. One that no capture has seen needs none.
func (b *Book) end(x *Item, now When) {
	isYoung := x.born == now.Mark
	b.change(x, now)
	*x = Item{ID: x.ID, mark: x.mark, hasEnded: true}
	if isYoung {
		x.mark = 0
		b.stale++
	} else {
		b.graves++
	}
}

// tidy frees the stale changes, once they are the majority.
func (b *Book) tidy() {
	if 2*b.stale > len(b.changes) {
		b.changes = slices.DeleteFunc(b.changes, change.isStale)
		b.stale = 0
	}
}

// After returns the keys and values of the entries that the capture with a mark lacks. They are valid until the
// next one. A tombstone has the value nil. With the mark 0 they are for a base, which needs no tombstones.
func (b *Book) After(mark uint64) iter.Seq2[[]byte, []byte] {
	return func(yield func(key, value []byte) bool) {
		var key, value []byte
		first := sort.Search(len(b.changes), func(i int) bool { return b.changes[i].mark > mark })
		for _, c := range b.changes[first:] {
			if c.isStale() || c.item.hasEnded && mark == 0 {
				continue
			}
			key = c.item.appendKey(key[:0])
			var given []byte
			if !c.item.hasEnded {
				value = c.item.appendValue(value[:0])
				given = value
			}
			if !yield(key, given) {
				return
			}
		}
	}
}

// DropTombstones forgets those that the sealed base covers, which has a mark. A later one must stay, since a
// capture may replace the slice that holds it (I2).
func (b *Book) DropTombstones(upTo uint64) {
	if b.graves == 0 || upTo <= b.cleared {
		return
	}
	b.cleared = upTo
	b.graves = 0
	b.stale = 0

	// A new list frees the memory of a long one.
	var left []change
	for _, c := range b.changes {
		if c.isStale() || c.item.hasEnded && c.mark <= upTo {
			continue
		}
		if c.item.hasEnded {
			b.graves++
		}
		left = append(left, c)
	}
	b.changes = left
}

// Load enters an entry of the slice with a mark, in place of any earlier one. A tombstone has the value nil.
func (b *Book) Load(key, value []byte, mark uint64) error {
	id, err := readID(key)
	x := &Item{ID: id, hasEnded: true}
	if value != nil {
		x, err = Read(key, value)
	}
	if err != nil {
		return err
	}
	if earlier := b.loaded[id]; earlier != nil {
		if earlier.hasEnded {
			b.graves--
		}
		*earlier = Item{}
		b.stale++
	}
	if x.hasEnded {
		b.graves++
	}
	x.Origin = b.origin.share(x.Origin)
	x.Reason = b.reason.share(x.Reason)
	setIn(&b.loaded, id, x)
	b.serial = max(b.serial, id.Serial)
	b.change(x, When{Mark: mark})
	return nil
}

// Open follows the last Load.
func (b *Book) Open() {
	bySerial := func(x, y *Item) int { return cmp.Compare(x.Serial, y.Serial) }
	for _, x := range slices.SortedFunc(maps.Values(b.loaded), bySerial) {
		switch {
		case x.hasEnded:
		case x.Waits():
			b.lineUp(x)
		default:
			b.file(x)
		}
	}
	b.loaded = nil
	b.isNews = true // the activation before may have told of more
}

// Drop ends the items that an operator has selected, and returns their number.
func (b *Book) Drop(s *Selection, now When) int {
	before := b.Len()
	b.dropWaiting(s.Has, now)
	b.endLetters(s.Has, now)
	return before - b.Len()
}

func setIn[K comparable, V any](m *map[K]V, key K, value V) {
	if *m == nil {
		*m = map[K]V{}
	}
	(*m)[key] = value
}

// recent lets the items that follow each other share the memory of a text, which is mostly the same.
type recent struct{ text string }

func (r *recent) share(text string) string {
	if text == "" {
		return ""
	}
	if text != r.text {
		r.text = text
	}
	return r.text
}
