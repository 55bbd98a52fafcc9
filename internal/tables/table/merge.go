package table

import (
	"bytes"
	"cmp"
	"context"
	"slices"

	"github.com/zeebo/xxh3"
)

// merger walks tables and the deltas above them together, in the order of a table.
type merger struct {
	cursors       []*cursor // the newest first
	entries, size int       // of all of them
}

// cursor stands at an entry. It has no key twice.
type cursor struct {
	more  func(context.Context) ([]byte, error) // returns the next entries; none at the end
	rest  []byte
	hash  uint64
	entry Entry
}

func newMerger(older Stack, deltas [][]byte) (*merger, error) {
	sorted, err := sortEntries(deltas)
	if err != nil {
		return nil, err
	}
	m := &merger{entries: len(sorted.all), size: sorted.size, cursors: []*cursor{{more: sorted.next}}}
	for _, t := range slices.Backward(older) {
		m.cursors = append(m.cursors, &cursor{more: (&chunks{table: t}).next})
		m.entries, m.size = m.entries+int(t.head.Entries), m.size+int(t.head.Blocks)
	}
	return m, nil
}

// advance goes to the next entry. At the end, that has no bytes.
func (c *cursor) advance(ctx context.Context) (err error) {
	if len(c.rest) == 0 {
		if c.rest, err = c.more(ctx); err != nil || len(c.rest) == 0 {
			c.entry.Bytes = nil
			return err
		}
	}
	c.rest, err = c.entry.Read(c.rest)
	c.hash = xxh3.Hash(c.entry.Key)
	return err
}

// run calls yield for the newest entry of each key, until that fails.
func (m *merger) run(ctx context.Context, yield func(hash uint64, e *Entry) error) error {
	for _, c := range m.cursors {
		if err := c.advance(ctx); err != nil {
			return err
		}
	}
	for {
		least, err := m.least(ctx)
		if least == nil || err != nil {
			return err
		}
		if err := yield(least.hash, &least.entry); err != nil {
			return err
		}
		if err := least.advance(ctx); err != nil {
			return err
		}
	}
}

// least returns the cursor with the next entry, and passes the older entries of its key; nil at the end.
func (m *merger) least(ctx context.Context) (least *cursor, _ error) {
	for _, c := range m.cursors {
		switch {
		case c.entry.Bytes == nil || least != nil && c.hash > least.hash:
		case least == nil || c.hash < least.hash || bytes.Compare(c.entry.Key, least.entry.Key) < 0:
			least = c
		case bytes.Equal(c.entry.Key, least.entry.Key):
			if err := c.advance(ctx); err != nil {
				return nil, err
			}
		}
	}
	return least, nil
}

// States returns the keys that are left when a delta is applied to the tables, as a delta.
func (s Stack) States(ctx context.Context, above []byte) ([]byte, error) {
	m, err := newMerger(s, [][]byte{above})
	if err != nil {
		return nil, err
	}
	out := make([]byte, 0, m.size)
	err = m.run(ctx, func(_ uint64, e *Entry) error {
		if !e.Deleted {
			out = append(out, e.Bytes...)
		}
		return nil
	})
	return out, err
}

// Size returns the bytes that States would return, without holding them.
func (s Stack) Size(ctx context.Context, above []byte) (size int, err error) {
	m, err := newMerger(s, [][]byte{above})
	if err != nil {
		return 0, err
	}
	err = m.run(ctx, func(_ uint64, e *Entry) error {
		if !e.Deleted {
			size += len(e.Bytes)
		}
		return ctx.Err()
	})
	return size, err
}

// sortedEntries holds the newest entry of each key of some deltas.
type sortedEntries struct {
	deltas [][]byte
	all    []located
	size   int
}

// located names an entry of a delta.
type located struct {
	hash            uint64
	delta, from, to int32
}

func sortEntries(deltas [][]byte) (*sortedEntries, error) {
	s := &sortedEntries{deltas: deltas, all: make([]located, 0, Count(deltas...))}
	for i, delta := range deltas {
		at := 0
		err := each(delta, func(e *Entry) error {
			if !e.Receipt {
				s.all = append(s.all, located{xxh3.Hash(e.Key), int32(i), int32(at), int32(at + len(e.Bytes))})
			}
			at += len(e.Bytes)
			return nil
		})
		if err != nil {
			return nil, err
		}
	}
	slices.SortFunc(s.all, func(a, b located) int {
		if a.hash != b.hash {
			return cmp.Compare(a.hash, b.hash)
		}
		return cmp.Or(bytes.Compare(s.keyOf(a), s.keyOf(b)), cmp.Compare(b.delta, a.delta))
	})
	s.all = slices.CompactFunc(s.all, func(a, b located) bool { return a.hash == b.hash && bytes.Equal(s.keyOf(a), s.keyOf(b)) })
	for _, l := range s.all {
		s.size += int(l.to - l.from)
	}
	return s, nil
}

func (s *sortedEntries) keyOf(l located) []byte {
	var e Entry
	_, _ = e.Read(s.deltas[l.delta][l.from:]) // it was read before
	return e.Key
}

func (s *sortedEntries) next(context.Context) ([]byte, error) {
	if len(s.all) == 0 {
		return nil, nil
	}
	l := s.all[0]
	s.all = s.all[1:]
	return s.deltas[l.delta][l.from:l.to], nil
}

// chunks reads a table from its beginning.
type chunks struct {
	table   *Table
	block   int // the next to read
	entries []byte
}

// chunkBytes is the size of one read, unless a block is larger.
const chunkBytes = 512 << 10

func (c *chunks) next(ctx context.Context) ([]byte, error) {
	x, err := c.table.open(ctx)
	if err != nil || c.block == x.blocks() {
		return nil, err
	}
	first, last := c.block, c.block
	for last+1 < x.blocks() && x.span(first, last+1).Size <= chunkBytes {
		last++
	}
	whole := x.span(first, last)
	c.block = last + 1
	err = c.table.source.Read(ctx, []Range{whole}, func(_ int, stored []byte) error {
		c.entries = slices.Grow(c.entries[:0], len(stored))
		for i := first; i <= last; i++ {
			entries, err := unframe(stored[x.end(i-1)-whole.Offset:x.end(i)-whole.Offset], x.sum(i))
			if err != nil {
				return err
			}
			c.entries = append(c.entries, entries...)
		}
		return nil
	})
	return c.entries, err
}
