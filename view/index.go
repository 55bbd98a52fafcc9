package view

import (
	"cmp"
	"encoding/base64"
	"errors"
	"fmt"
	"hash/crc32"
	"strconv"
	"sync"
	"sync/atomic"

	"github.com/tidwall/btree"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/vnode"
)

// Index keeps some keys of a view in groups, each in the order of a rank of type R. It follows the view: after [View.Sync] it is as new.
type Index[K sheaf.Key, S any, R cmp.Ordered] struct {
	name    string // says where the program has made it
	by      func(K, S) (string, R, bool)
	keys    vnode.KeyOps[K]
	cursors sheaf.Codec[cursor[R]]
	now     atomic.Pointer[listing[K, S, R]]
}

// listing is an index at one epoch. It never changes.
type listing[K sheaf.Key, S any, R cmp.Ordered] struct {
	of     *Snapshot[K, S]
	places *btree.BTreeG[place[R]]
	// faulty has the encoded keys for which the function has panicked. Each takes less than a place.
	faulty  *btree.BTreeG[string]
	leftOut error // names the first of them
}

// place is that of a key in an index. The encoded key orders equal ranks.
type place[R cmp.Ordered] struct {
	group string
	rank  R
	key   string
	first bool // before all keys of its group
}

func (p place[R]) less(q place[R]) bool {
	if p.group != q.group || p.first || q.first {
		return p.group < q.group || p.group == q.group && p.first && !q.first
	}
	return cmp.Or(cmp.Compare(p.rank, q.rank), cmp.Compare(p.key, q.key)) < 0
}

// cursor is the place of the last row of a page.
type cursor[R cmp.Ordered] struct {
	_     struct{} `cbor:",toarray"`
	Group uint32   // a checksum of its name
	Rank  R
	Key   []byte
}

// NewIndex returns an index that lasts as long as the view. The function says whether a key is in the index, in which group, and with which rank.
// It must depend on its arguments alone. For one list of all keys, use one group; for the highest first, negate the rank.
// A rank that is NaN comes before all others.
//
// If the function panics for a key, the index lacks that key until its state changes, and
// [Status].LeftOut says so.
func NewIndex[K sheaf.Key, S any, R cmp.Ordered](v *View[K, S], by func(k K, state S) (group string, rank R, in bool)) *Index[K, S, R] {
	x := &Index[K, S, R]{by: by, keys: vnode.NewKeyOps[K](), cursors: sheaf.CBOR[cursor[R]]()}
	x.name = "the index of " + placeInProgram()
	x.now.Store(&listing[K, S, R]{
		of:     &Snapshot[K, S]{},
		places: newTree(place[R].less),
		faulty: newTree(cmp.Less[string]),
	})
	v.indexes.mu.Lock()
	defer v.indexes.mu.Unlock()
	x.prepare(v.Snapshot())()
	v.indexes.all = append(v.indexes.all, x)
	v.reportOmissions()
	return x
}

// newTree returns a tree without locks. Only prepare changes one, and only a copy that no reader has yet. Copy does
// write to the tree that is being read, but only the stamp of its nodes' owner, which no read looks at. So use
// none of the reads whose names end in Mut.
func newTree[T any](less func(a, b T) bool) *btree.BTreeG[T] {
	return btree.NewBTreeGOptions(less, btree.Options{Degree: 16, NoLocks: true})
}

// prepare makes the listing of a snapshot, and returns the function that shows it.
func (x *Index[K, S, R]) prepare(next *Snapshot[K, S]) (show func()) {
	old := x.now.Load()
	l := &listing[K, S, R]{of: next, places: old.places.Copy(), faulty: old.faulty.Copy()}
	for gone := range old.of.table.notIn(next.table) {
		x.remove(l, gone)
	}
	for come := range next.table.notIn(old.of.table) {
		x.add(l, come)
	}
	l.leftOut = x.explain(l)
	return func() { x.now.Store(l) }
}

func (x *Index[K, S, R]) add(l *listing[K, S, R], s *slot[K, S]) {
	p, in, panicked := x.placeOf(s)
	if panicked != nil {
		l.faulty.Set(x.encode(s.key))
	} else if in {
		l.places.Set(p)
	}
}

func (x *Index[K, S, R]) remove(l *listing[K, S, R], s *slot[K, S]) {
	if l.faulty.Len() > 0 {
		_, was := l.faulty.Delete(x.encode(s.key))
		if was {
			return
		}
	}
	p, in, _ := x.placeOf(s) // it has not panicked for this state
	if in {
		l.places.Delete(p)
	}
}

// explain returns the error for the faulty keys of a listing; nil if it has none. No reasons are kept,
// so it calls the function again for the key that it names.
func (x *Index[K, S, R]) explain(l *listing[K, S, R]) error {
	first, found := l.faulty.Min()
	if !found {
		return nil
	}
	key, _ := x.keys.Decode([]byte(first)) // add has encoded it
	_, _, why := x.placeOf(l.of.find(key))
	return leftOut(x.name, strconv.Itoa(l.faulty.Len()), key, cmp.Or(why, errNotAgain))
}

var errNotAgain = errors.New("once, and not again: it must depend on its arguments alone")

func (x *Index[K, S, R]) leftOut() error { return x.now.Load().leftOut }

func (x *Index[K, S, R]) placeOf(s *slot[K, S]) (p place[R], in bool, panicked error) {
	defer recoverKey(&panicked)
	p.group, p.rank, in = x.by(s.key, s.state)
	if in {
		p.key = x.encode(s.key)
	}
	return p, in, nil
}

func (x *Index[K, S, R]) encode(key K) string { return string(x.keys.Append(nil, key)) }

// Page is a part of a group, at one epoch.
type Page[K sheaf.Key, S any] struct {
	Rows  []Row[K, S]
	Next  string // the cursor of the next page; empty after the last
	Epoch sheaf.Epoch
}

// Row is a key with its state.
type Row[K sheaf.Key, S any] struct {
	Key   K
	State S
}

// ErrCursor says that a text is not the cursor of a page of this index.
var ErrCursor = errors.New("the cursor is not one of this index and group: pass the Next of the page before, or an empty one for the first page")

// Page returns up to n rows of a group, lowest rank first: after a cursor, or with an empty one from the beginning. A cursor is safe in a URL, and
// works in every process with the same index, however the view has changed.
// So only a key whose place changes meanwhile can be missed or repeated.
func (x *Index[K, S, R]) Page(group, after string, n int) (Page[K, S], error) {
	l := x.now.Load()
	page := Page[K, S]{Rows: []Row[K, S]{}, Epoch: l.of.epoch}
	if n < 1 {
		return page, fmt.Errorf("a page of %d rows: ask for at least one", n)
	}
	last, err := x.parse(group, after)
	if err != nil {
		return page, err
	}
	l.places.Ascend(last, func(p place[R]) bool {
		if p.group != group || len(page.Rows) == n {
			if p.group == group {
				page.Next, err = x.cursorOf(last)
			}
			return false
		}
		k, _ := x.keys.Decode([]byte(p.key)) // placeOf has encoded it
		if state, found := l.of.Get(k); found && last.less(p) {
			page.Rows, last = append(page.Rows, Row[K, S]{k, state}), p
		}
		return true
	})
	return page, err
}

func (x *Index[K, S, R]) cursorOf(p place[R]) (string, error) {
	text, err := x.cursors.Append(nil, &cursor[R]{Group: crc32.ChecksumIEEE([]byte(p.group)), Rank: p.rank, Key: []byte(p.key)})
	return base64.RawURLEncoding.EncodeToString(text), err
}

func (x *Index[K, S, R]) parse(group, text string) (place[R], error) {
	if text == "" {
		return place[R]{group: group, first: true}, nil
	}
	var c cursor[R]
	if data, err := base64.RawURLEncoding.DecodeString(text); err != nil || x.cursors.Decode(data, &c) != nil || c.Group != crc32.ChecksumIEEE([]byte(group)) {
		return place[R]{}, ErrCursor
	}
	return place[R]{group: group, rank: c.Rank, key: string(c.Key)}, nil
}

// indexes are those of a view.
type indexes[K sheaf.Key, S any] struct {
	mu  sync.Mutex // guards all, and the step from one snapshot to the next
	all []follower[K, S]
}

// follower is an [Index] with ranks of any type.
type follower[K sheaf.Key, S any] interface {
	prepare(next *Snapshot[K, S]) (show func())
	leftOut() error
}

// advance brings all indexes to a snapshot. The caller holds the lock.
func (xs *indexes[K, S]) advance(next *Snapshot[K, S]) {
	shows := make([]func(), len(xs.all))
	for i, x := range xs.all {
		shows[i] = x.prepare(next)
	}
	for _, show := range shows {
		show()
	}
}
