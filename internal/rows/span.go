package rows

import (
	"bytes"
	"slices"
)

// Span is a range of keys with a direction. The zero Span has all keys, in ascending order.
type Span struct {
	From     []byte `cbor:",omitempty"`
	Before   []byte `cbor:",omitempty"`
	Bounded  bool   `cbor:",omitempty"` // Before counts; an empty key is a key too
	Backward bool   `cbor:",omitempty"`
}

// Pass narrows the span to what follows a key.
func (s *Span) Pass(key []byte) {
	if s.Backward {
		s.Before = key
		s.Bounded = true
		return
	}
	s.From = append(slices.Clip(key), 0)
}

// Row is an encoded row. It shares the bytes of its leaf, which never change.
type Row struct{ Key, Value []byte }

// each visits the entries that a span needs, in ascending order.
func (n Node) each(s *Span, visit func(key, value []byte)) {
	for at := n.floor(s.From); at < len(n); {
		key, value, next := n.entry(at)
		if s.Bounded && bytes.Compare(key, s.Before) >= 0 {
			return
		}
		if !n.IsLeaf() || bytes.Compare(key, s.From) >= 0 {
			visit(key, value)
		}
		at = next
	}
}

// AppendRows appends the rows of a leaf that are in a span, in its direction.
func (n Node) AppendRows(dst []Row, s *Span) []Row {
	had := len(dst)
	n.each(s, func(key, value []byte) { dst = append(dst, Row{key, value}) })
	if s.Backward {
		slices.Reverse(dst[had:])
	}
	return dst
}

// children returns the pages below an inner node that a span needs, in its direction.
func (n Node) children(s *Span) (pages []uint64) {
	n.each(s, func(_, link []byte) { pages = append(pages, pageIn(link)) })
	if s.Backward {
		slices.Reverse(pages)
	}
	return pages
}

// loadFunc returns the first of some pages below a node. A walk needs the others next, so they may be
// read ahead. A nil node ends the walk.
type loadFunc func(parent Node, pages []uint64) Node

// leaves yields the leaves that a span needs, and reports whether it has come to their end.
func (n Node) leaves(s *Span, load loadFunc, yield func(leaf Node) bool) bool {
	if n.IsLeaf() {
		return yield(n)
	}
	pages := n.children(s)
	for i := range pages {
		child := load(n, pages[i:])
		if child == nil || !child.leaves(s, load, yield) {
			return false
		}
	}
	return true
}
