package rows

import "bytes"

// Get returns the value of a row. The tree may be nil.
func (e *Edit) Get(t *Tree, key []byte) (value []byte, found bool) {
	if t == nil || t.Root.isEmpty() {
		return nil, false
	}
	n := t.Root
	for !n.IsLeaf() {
		_, link, _ := n.entry(n.floor(key))
		n = e.child(n, link)
	}
	if nearest, value, _ := n.entry(n.floor(key)); bytes.Equal(nearest, key) {
		return value, true
	}
	return nil, false
}

// Iterator goes through the rows of a span. If the edit changes meanwhile, it goes on with the next key
// that the tree then has.
type Iterator struct {
	edit *Edit
	tree *Tree
	span Span

	rows    []Row // of one leaf
	next    int   // index in rows
	changes int   // of the edit, when the rows were taken
}

// Iterate begins before the first row of a span. The tree may be nil.
func (e *Edit) Iterate(t *Tree, s Span) *Iterator { return &Iterator{edit: e, tree: t, span: s} }

// Next returns false at the end.
func (it *Iterator) Next() (_ Row, ok bool) {
	if it.tree != nil && (it.next == len(it.rows) || it.changes != it.edit.changes) {
		it.seek()
	}
	if it.next == len(it.rows) {
		return Row{}, false
	}
	it.next++
	return it.rows[it.next-1], true
}

// seek takes the rows of the first leaf that has any in the rest of the span.
func (it *Iterator) seek() {
	if it.next > 0 {
		it.span.Pass(it.rows[it.next-1].Key)
	}
	it.rows = it.rows[:0]
	it.next = 0
	it.changes = it.edit.changes
	it.tree.Root.leaves(&it.span, it.edit.load, func(leaf Node) bool {
		it.rows = leaf.AppendRows(it.rows, &it.span)
		return len(it.rows) == 0
	})
}
