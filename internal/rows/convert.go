package rows

import (
	"encoding/binary"
	"fmt"
	"slices"
)

// ConvertFunc returns the new value of a row of a collection.
type ConvertFunc func(collection string, value []byte) ([]byte, error)

// Convert replaces the value of each row in a head or a page. An error names its row.
//
// A migration sees one key at a time, so it cannot tell a tree that its pages have grown. Each page
// keeps that difference as its drift, and the next turn that writes it corrects the count of the tree.
func Convert(stored []byte, convert ConvertFunc) ([]byte, error) {
	if !IsHead(stored) {
		return Node(stored).convert(convert)
	}
	h, err := DecodeHead(stored)
	if err != nil {
		return nil, err
	}
	for _, t := range h.Trees {
		if t.Root, err = t.Root.convert(convert); err != nil {
			return nil, err
		}
	}
	return h.Encode(), nil
}

func (n Node) convert(convert ConvertFunc) (Node, error) {
	if !n.Valid() {
		return nil, ErrDamaged
	}
	if !n.IsLeaf() {
		return n, nil
	}
	collection := n.Collection()
	entries := make([]byte, 0, len(n))
	for key, old := range n.Rows() {
		value, err := convert(collection, old)
		if err != nil {
			return nil, fmt.Errorf("row %s of %s: %w", n.Keys().quote(key), collection, err)
		}
		entries = appendEntry(entries, key, value)
	}
	drift := n.drift() + len(entries) - len(n.entries())
	return slices.Concat(n[:n.driftAt()], binary.AppendVarint(nil, int64(drift)), entries), nil
}
