package rows

import (
	"bytes"
	"slices"
)

// Picture has the leaves of a collection by their pages; nil has none. It never changes. A patch makes
// another, which shares all that is the same. So to compare two costs only what differs.
//
// It is a trie, whose path to a page is the digits of its number, the lowest first.
type Picture struct {
	leaf  Node // of the page whose digits end here; may be nil
	below [pictureBase]*Picture
}

const pictureBase = 8

// Patched returns the picture after a batch with a patch. If no leaf differs, that is the same pointer.
func (p *Picture) Patched(b *Batch) *Picture {
	if b.Patch.Afresh {
		p = nil
	}
	for _, page := range b.Patch.Gone {
		p = p.with(page, nil)
	}
	for i, page := range b.Patch.Pages {
		p = p.with(page, b.Leaves[i])
	}
	return p
}

func (p *Picture) with(page uint64, leaf Node) *Picture {
	next := p.orEmpty()
	if page == 0 {
		if bytes.Equal(next.leaf, leaf) {
			return p
		}
		next.leaf = leaf
	} else {
		digit := page % pictureBase
		child := next.below[digit].with(page/pictureBase, leaf)
		if child == next.below[digit] {
			return p
		}
		next.below[digit] = child
	}
	if next.leaf == nil && next.below == [pictureBase]*Picture{} {
		return nil // the numbers of pages only grow, so their paths must not stay
	}
	return new(next)
}

func (p *Picture) orEmpty() Picture {
	if p == nil {
		return Picture{}
	}
	return *p
}

// Difference is what makes the rows of one picture those of another. Both lists ascend.
type Difference struct {
	Set     []Row
	Removed [][]byte // keys
}

// Since returns the difference to an earlier picture.
func (p *Picture) Since(old *Picture) (d Difference) {
	// Each row is in one leaf, so those of a leaf that both have are in no other of either.
	var hadLeaves, hasLeaves []Node
	eachDiffering(old, p, func(had, has Node) {
		hadLeaves = append(hadLeaves, had)
		hasLeaves = append(hasLeaves, has)
	})
	had, has := rowsOf(hadLeaves), rowsOf(hasLeaves)

	d.Set = has[:0] // it never overtakes the loop, and a first difference has all rows
	for _, row := range has {
		for len(had) > 0 && compare(had[0].Key, row.Key) < 0 {
			d.Removed = append(d.Removed, had[0].Key)
			had = had[1:]
		}
		isKnown := len(had) > 0 && compare(had[0].Key, row.Key) == 0
		if !isKnown || !bytes.Equal(had[0].Value, row.Value) {
			d.Set = append(d.Set, row)
		}
		if isKnown {
			had = had[1:]
		}
	}
	for _, row := range had {
		d.Removed = append(d.Removed, row.Key)
	}
	return d
}

// eachDiffering passes both leaves of each page in which two pictures differ. One of them may be nil.
func eachDiffering(a, b *Picture, do func(ofA, ofB Node)) {
	if a == b {
		return
	}
	x, y := a.orEmpty(), b.orEmpty()
	if !bytes.Equal(x.leaf, y.leaf) {
		do(x.leaf, y.leaf)
	}
	for digit := range pictureBase {
		eachDiffering(x.below[digit], y.below[digit], do)
	}
}

// rowsOf returns the rows of some leaves of one moment, in ascending order.
func rowsOf(leaves []Node) []Row {
	leaves = slices.DeleteFunc(leaves, func(n Node) bool { return n == nil })
	slices.SortFunc(leaves, func(a, b Node) int {
		keyOfA, _, _ := a.entry(a.first())
		keyOfB, _, _ := b.entry(b.first())
		return compare(keyOfA, keyOfB)
	})

	// A list that grew with its rows would allocate five times its size.
	count := 0
	for _, leaf := range leaves {
		for range leaf.Rows() {
			count++
		}
	}
	all := make([]Row, 0, count)
	for _, leaf := range leaves {
		all = leaf.AppendRows(all, &Span{})
	}
	return all
}
