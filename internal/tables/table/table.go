package table

import (
	"bytes"
	"context"
	"crypto/sha256"
	"sync/atomic"

	"github.com/zeebo/xxh3"
)

// Source has the bytes of a table.
type Source interface {
	// Read calls use with the bytes of each range, one after another, which are valid until it returns. If that fails with [ErrDamaged], it
	// may be called again with other bytes.
	Read(ctx context.Context, ranges []Range, use func(i int, stored []byte) error) error
	// Near reports whether reads need no request to a store.
	Near() bool
}

// Table reads a table. It is safe for concurrent use.
type Table struct {
	head   Head
	base   bool
	source Source

	loading chan struct{} // holds a value while the index or the filter is read
	index   atomic.Pointer[index]
	filter  atomic.Pointer[filter]

	lookups, vain atomic.Int64 // keys that were looked for in a block, and those that were not there
}

// New returns a table of which nothing is read yet. A base has most keys of its vnode, so it loads its filter only if many others are looked for.
func New(head Head, base bool, source Source) *Table {
	return &Table{head: head, base: base, source: source, loading: make(chan struct{}, 1)}
}

// Head describes the table. The caller only reads it.
func (t *Table) Head() *Head { return &t.head }

// Near is that of the table's source.
func (t *Table) Near() bool { return t.source.Near() }

// Resident returns the bytes of the table that are in memory.
func (t *Table) Resident() (n int64) {
	if t.index.Load() != nil {
		n = t.head.Index
	}
	if t.filter.Load() != nil {
		n += t.head.Filter
	}
	return n
}

// wantsFilter reports whether the filter is not loaded and would pay: a base has read in vain as many bytes, for a quarter of its lookups.
func (t *Table) wantsFilter() bool {
	vain := t.vain.Load()
	return t.filter.Load() == nil && (!t.base || vain*blockBytes >= t.head.Filter && 4*vain >= t.lookups.Load())
}

func (t *Table) isOpen() bool { return t.index.Load() != nil && !t.wantsFilter() }

// open returns the index. It loads that, and the filter if it is wanted.
func (t *Table) open(ctx context.Context) (index, error) {
	if !t.isOpen() {
		select {
		case t.loading <- struct{}{}:
			defer func() { <-t.loading }()
		case <-ctx.Done():
			return nil, context.Cause(ctx)
		}
		if err := t.load(ctx); err != nil {
			return nil, err
		}
	}
	return *t.index.Load(), nil
}

func (t *Table) load(ctx context.Context) error {
	part, filtered := t.head.filterRange(), t.wantsFilter()
	if !filtered {
		part = Range{Offset: part.Offset + part.Size}
	}
	if part.Size += t.head.Index; t.isOpen() {
		return nil
	}
	take := func(_ int, stored []byte) error {
		at := int64(len(stored)) - t.head.Index
		f, x := filter(stored[:at]), index(stored[at:])
		if sha256.Sum256(x) != t.head.IndexSum || filtered && xxh3.Hash(f) != t.head.FilterSum || !x.tiles(t.head.Blocks) {
			return ErrDamaged
		}
		if filtered {
			t.filter.Store(new(filter(bytes.Clone(f))))
		}
		t.index.Store(new(index(bytes.Clone(x))))
		return nil
	}
	if part.Size == 0 { // the table has only receipts
		return take(0, nil)
	}
	return t.source.Read(ctx, []Range{part}, take)
}

// blocks calls use with the entries of some blocks, which are valid until it returns.
func (t *Table) blocks(ctx context.Context, x index, numbers []int, use func(i int, entries []byte) error) error {
	if len(numbers) == 0 {
		return nil
	}
	ranges := make([]Range, len(numbers))
	for i, n := range numbers {
		ranges[i] = x.span(n, n)
	}
	return t.source.Read(ctx, ranges, func(i int, stored []byte) error {
		entries, err := unframe(stored, x.sum(numbers[i]))
		if err != nil {
			return err
		}
		return use(i, entries)
	})
}

// Bytes is the [Source] of a table in memory.
type Bytes []byte

// Read implements [Source].
func (b Bytes) Read(_ context.Context, ranges []Range, use func(int, []byte) error) error {
	for i, r := range ranges {
		if err := use(i, b[r.Offset:r.Offset+r.Size]); err != nil {
			return err
		}
	}
	return nil
}

// Near implements [Source].
func (Bytes) Near() bool { return true }
