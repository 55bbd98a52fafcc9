package work

import (
	"encoding/binary"
	"fmt"
	"slices"

	"github.com/zeebo/xxh3"

	"github.com/sheaf-go/sheaf/internal/entities/pending"
	"github.com/sheaf-go/sheaf/internal/partition/receipt"
	"github.com/sheaf-go/sheaf/internal/rows"
)

// The rows of all shelves of an entity are one tree. A number in a key has 8 bytes, in the order of its values.
//
//	key                                                 value
//	the place, At and Order                             an item of [Timers] or [Resting]; see codec.go
//	the place, a hash of the line, and Order            an item of [Behind]
//	an alias: a letter and a number; the item's key     none
//
// So a row names its kind and its command, and a page can be migrated alone. The methods of a tree panic with
// [rows.ErrDamaged] if a row is missing or malformed.

// TreeName is that of the collection with these rows. Those of a program have a dot.
const TreeName = "shelves"

type tree struct {
	*rows.Edit
	rows *rows.Tree
}

var errMissingRow = fmt.Errorf("a row is missing: %w", rows.ErrDamaged)

// treeIn returns the tree of an entity that has rows.
func treeIn(edit *rows.Edit) tree {
	t := tree{edit, edit.Find(TreeName)}
	if t.rows == nil {
		panic(errMissingRow)
	}
	return t
}

const (
	numberLen = 8
	signBit   = 1 << 63
)

func appendNumber(key []byte, n int64) []byte {
	return binary.BigEndian.AppendUint64(key, uint64(n)^signBit)
}

func numberIn(key []byte) int64 { return int64(binary.BigEndian.Uint64(key) ^ signBit) }

func lineKey(line string) []byte {
	return binary.BigEndian.AppendUint64([]byte{byte(Behind)}, xxh3.HashString(line))
}

func rowKey(x *Item) []byte {
	if x.place == Behind {
		return appendNumber(lineKey(x.line), x.due.Order)
	}
	key := append(make([]byte, 0, 1+2*numberLen), byte(x.place))
	return appendNumber(appendNumber(key, x.due.At), x.due.Order)
}

// spanOf returns the keys of a shelf.
func spanOf(p Place) rows.Span {
	return rows.Span{From: []byte{byte(p)}, Before: []byte{byte(p) + 1}, Bounded: true}
}

// spanAfter returns those behind an item.
func spanAfter(p Place, after Due) rows.Span {
	span := spanOf(p)
	span.Pass(rowKey(&Item{place: p, due: after}))
	return span
}

// spanWith returns the keys that continue some bytes. What follows these is shorter than the bound.
func spanWith(prefix []byte) rows.Span {
	return rows.Span{From: prefix, Before: slices.Concat(prefix, slices.Repeat([]byte{0xff}, 32)), Bounded: true}
}

// alias is another name by which a row is found. Several rows may have the same.
type alias struct {
	letter byte // above the numbers of all places
	number int64
}

const deadlineLetter = 'd'

func numberAlias(number uint64) alias { return alias{'n', int64(number)} }
func stepAlias(step uint64) alias     { return alias{'s', int64(step)} }
func sagaAlias(life uint64) alias     { return alias{'g', int64(life)} }

func claimAlias(claim receipt.Ticket) alias { return alias{'c', int64(xxh3.HashString(claim.Name()))} }

func (a alias) key() []byte { return appendNumber([]byte{a.letter}, a.number) }

// aliases returns those of an item.
func (x *Item) aliases() []alias {
	if x.IsTimer() {
		return []alias{numberAlias(x.timer)}
	}
	h := x.Head()
	all := []alias{numberAlias(max(x.timer, h.Number))}
	if h.Step != 0 {
		all = append(all, stepAlias(h.Step))
	}
	if h.Reply == pending.AnyReply {
		all = append(all, sagaAlias(h.Life))
	}
	if x.place == Resting {
		w := pending.ParseWait(h.Wait)
		all = append(all, alias{deadlineLetter, w.Course.Deadline})
		if w.Claim != "" {
			all = append(all, claimAlias(receipt.Ticket(w.Claim)))
		}
	}
	return all
}

// hasRoomFor reports whether the entity and its vnode can take one more row.
func (t tree) hasRoomFor(x *Item, pages rows.Pages) bool {
	bytes := x.amount().Bytes + len(x.to)
	return pages == nil || pages.Fits(t.rows.Size()+bytes, t.Growth()+bytes, false) == nil
}

func (t tree) put(x *Item) {
	key := rowKey(x)
	t.Put(t.rows, key, x.encodeRow())
	for _, name := range x.aliases() {
		t.Put(t.rows, append(name.key(), key...), nil)
	}
}

func (t tree) delete(x *Item) {
	key := rowKey(x)
	t.Delete(t.rows, key)
	for _, name := range x.aliases() {
		t.Delete(t.rows, append(name.key(), key...))
	}
}

func (t tree) get(key []byte) Item {
	value, found := t.Get(t.rows, key)
	if !found {
		panic(errMissingRow)
	}
	return mustDecodeRow(value)
}

// cursor goes through some items.
type cursor struct{ rows *rows.Iterator }

func (t tree) cursor(span rows.Span) cursor { return cursor{t.Iterate(t.rows, span)} }

func (c cursor) next() (x Item, found bool) {
	row, found := c.rows.Next()
	if found {
		x = mustDecodeRow(row.Value)
	}
	return x, found
}

func (c cursor) mustNext() Item {
	x, found := c.next()
	if !found {
		panic(errMissingRow)
	}
	return x
}

// first returns when the first row of a shelf is due, which must have one.
func (t tree) first(p Place) Due { return t.cursor(spanOf(p)).mustNext().due }

// lastTimerBy returns the last timer that is due by a time, of which there must be one.
func (t tree) lastTimerBy(at int64) Ref {
	span := spanOf(Timers)
	span.Before = rowKey(&Item{place: Timers, due: lastOf(at)})
	span.Backward = true
	return new(t.cursor(span).mustNext()).Ref()
}

func (t tree) firstOfLine(line string) (Item, bool) {
	for c := t.cursor(spanWith(lineKey(line))); ; {
		if x, found := c.next(); !found || x.line == line { // two lines may have the same hash
			return x, found
		}
	}
}

func (t tree) byAlias(name alias, matches func(*Item) bool) (Item, bool) {
	prefix := name.key()
	for names := t.Iterate(t.rows, spanWith(prefix)); ; {
		row, found := names.Next()
		if !found {
			return Item{}, false
		}
		if x := t.get(row.Key[len(prefix):]); matches(&x) {
			return x, true
		}
	}
}

// byDeadline returns the resting commands whose deadlines have come by a time, and the next deadline or 0.
func (t tree) byDeadline(by int64) (overdue []Item, next int64) {
	for names := t.Iterate(t.rows, spanWith([]byte{deadlineLetter})); ; {
		row, found := names.Next()
		if !found {
			return overdue, 0
		}
		if deadline := numberIn(row.Key[1:]); deadline > by {
			return overdue, deadline
		}
		overdue = append(overdue, t.get(row.Key[1+numberLen:]))
	}
}

// IsOwnTree reports whether a collection has pending work, and not rows of the program.
func IsOwnTree(collection string) bool {
	return collection == TreeName || collection == pending.BacklogName
}

// RowOf returns the item in a row of such a collection; nil if the row is only an alias.
func RowOf(collection string, value []byte) (*Item, error) {
	if collection == pending.BacklogName {
		command, err := pending.DecodeRow(value)
		return new(itemOf(&command)), err
	}
	if len(value) == 0 {
		return nil, nil
	}
	x, err := decodeRow(value)
	return &x, err
}

// ConvertRow calls a function that may change that item, and returns the new row.
func ConvertRow(collection string, value []byte, change func(*Item) error) ([]byte, error) {
	x, err := RowOf(collection, value)
	if x == nil || err != nil {
		return nil, err
	}
	err = change(x)
	if collection == pending.BacklogName {
		return pending.EncodeRow(x.Listed()), err
	}
	return x.encodeRow(), err
}

// RowsIn returns the items that the head of an entity's rows, or one of its pages, has itself.
func RowsIn(stored *[]byte) (all []Item, err error) {
	if stored == nil {
		return nil, nil
	}
	_, err = rows.Convert(*stored, func(collection string, value []byte) ([]byte, error) {
		if !IsOwnTree(collection) {
			return nil, nil
		}
		x, err := RowOf(collection, value)
		if x != nil {
			all = append(all, *x)
		}
		return nil, err
	})
	return all, err
}
