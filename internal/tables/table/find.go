package table

import (
	"bytes"
	"cmp"
	"context"
	"slices"

	"github.com/zeebo/xxh3"

	"github.com/sheaf-go/sheaf/internal/base/fanout"
)

// Stack holds tables of one chain, oldest first. It is immutable.
type Stack []*Table

// Near reports whether no read of the tables needs a request to a store.
func (s Stack) Near() bool { return !slices.ContainsFunc(s, func(t *Table) bool { return !t.Near() }) }

// sought is a key that is not found yet.
type sought struct {
	hash   uint64
	number int // among the keys; -1 once it is found
	block  int // in which it is looked for now; -1 for none
}

func byHash(keys [][]byte) []sought {
	all := make([]sought, len(keys))
	for i, key := range keys {
		all[i] = sought{hash: xxh3.Hash(key), number: i}
	}
	slices.SortFunc(all, func(a, b sought) int { return cmp.Compare(a.hash, b.hash) })
	return all
}

// Distinct returns keys in the order in which Find takes them fastest, and without repetitions unless hashes collide.
func Distinct(keys [][]byte) [][]byte {
	out := make([][]byte, 0, len(keys))
	for _, k := range byHash(keys) {
		out = append(out, keys[k.number])
	}
	return slices.CompactFunc(out, bytes.Equal)
}

// Find calls found with the newest entry of each key that has one, which may be a tombstone. The entry is valid until found returns.
func (s Stack) Find(ctx context.Context, keys [][]byte, found func(key int, e *Entry) error) error {
	if err := s.open(ctx); err != nil {
		return err
	}
	left := byHash(keys)
	for _, t := range slices.Backward(s) {
		if err := t.find(ctx, keys, left, found); err != nil {
			return err
		}
		left = slices.DeleteFunc(left, func(k sought) bool { return k.number < 0 })
	}
	return nil
}

// open loads the indexes side by side, since each may take a request.
func (s Stack) open(ctx context.Context) error {
	if !slices.ContainsFunc(s, func(t *Table) bool { return !t.isOpen() }) {
		return nil
	}
	return fanout.Do(ctx, len(s), len(s), func(ctx context.Context, i int) error {
		_, err := s[i].open(ctx)
		return err
	})
}

// find looks for keys, which are in the order of their hashes. It reads each block once.
func (t *Table) find(ctx context.Context, keys [][]byte, left []sought, found func(int, *Entry) error) error {
	x, f := *t.index.Load(), filter(nil)
	if loaded := t.filter.Load(); loaded != nil {
		f = *loaded
	}
	var numbers []int
	for i := range left {
		k := &left[i]
		if k.block = -1; f.passes(k.hash) {
			k.block = x.blockOf(k.hash)
		}
		if k.block >= 0 && (len(numbers) == 0 || numbers[len(numbers)-1] != k.block) {
			numbers = append(numbers, k.block)
		}
	}
	var e Entry
	var next int
	var lookups, vain int64
	defer func() { t.lookups.Add(lookups); t.vain.Add(vain) }()
	return t.blocks(ctx, x, numbers, func(i int, entries []byte) error {
		for ; next < len(left) && left[next].block <= numbers[i]; next++ {
			k := &left[next]
			if k.block < 0 {
				continue
			}
			is, err := e.seek(entries, keys[k.number])
			if lookups++; is {
				k.number, err = -1, found(k.number, &e)
			} else {
				vain++
			}
			if err != nil {
				return err
			}
		}
		return nil
	})
}
