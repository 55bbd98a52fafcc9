// Package delta reads the encoded changes of a vnode without the types of its app.
package delta

import (
	"bytes"
	"slices"
	"unsafe"

	"github.com/sheaf-go/sheaf/internal/tables/table"
	"github.com/sheaf-go/sheaf/vnode"
)

// Each calls yield for each entry of a delta, until that fails. The bytes of an entry are part of the delta.
func Each(delta []byte, yield func(vnode.Entry) error) error {
	var in table.Entry
	for len(delta) > 0 {
		rest, err := in.Read(delta)
		if err != nil {
			return vnode.ErrDelta
		}
		err = yield(vnode.Entry{
			Key: in.Key, Value: in.Value, Deleted: in.Deleted, Wake: vnode.Millis(in.Wake),
			Receipt: in.Receipt, Kept: in.Kept,
		})
		if err != nil {
			return err
		}
		delta = rest
	}
	return nil
}

// Fold calls yield for each state and receipt that is left when deltas are applied in their order, until that fails.
func Fold(deltas [][]byte, yield func(vnode.Entry) error) error {
	return Newest(deltas, func(e vnode.Entry) error {
		if e.Deleted {
			return nil
		}
		return yield(e)
	})
}

// Keys returns the states of [Fold], without the receipts, in the order of [SortByKey].
func Keys(deltas [][]byte) (all []vnode.Entry, _ error) {
	err := Fold(deltas, func(e vnode.Entry) error {
		if !e.Receipt {
			all = append(all, e)
		}
		return nil
	})
	SortByKey(all)
	return all, err
}

// SortByKey sorts entries by the bytes of their keys.
func SortByKey(all []vnode.Entry) {
	slices.SortFunc(all, func(a, b vnode.Entry) int { return bytes.Compare(a.Key, b.Key) })
}

// Newest is Fold, with the tombstones of the keys that are not left.
func Newest(deltas [][]byte, yield func(vnode.Entry) error) error {
	type key struct {
		bytes   string // points into a delta
		receipt bool
	}
	replaced := map[key]struct{}{}
	for i, delta := range slices.Backward(deltas) {
		err := Each(delta, func(e vnode.Entry) error {
			k := key{unsafe.String(unsafe.SliceData(e.Key), len(e.Key)), e.Receipt}
			if _, newer := replaced[k]; newer {
				return nil
			}
			if i > 0 {
				replaced[k] = struct{}{}
			}
			return yield(e)
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// WithoutReplaced returns deltas without the states that a later one of them replaces or deletes.
func WithoutReplaced(deltas [][]byte) ([][]byte, error) {
	if len(deltas) < 2 {
		return deltas, nil
	}
	kept, replaced := make([][]byte, len(deltas)), map[string]bool{}
	for i, delta := range slices.Backward(deltas) {
		err := Each(delta, func(e vnode.Entry) error {
			key := unsafe.String(unsafe.SliceData(e.Key), len(e.Key))
			if e.Receipt || e.Deleted || !replaced[key] {
				kept[i] = vnode.AppendEntry(kept[i], e)
			}
			if !e.Receipt && i > 0 {
				replaced[key] = true
			}
			return nil
		})
		if err != nil {
			return nil, err
		}
	}
	return kept, nil
}
