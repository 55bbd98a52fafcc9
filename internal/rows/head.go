package rows

import (
	"math"

	"github.com/sheaf-go/sheaf/internal/base/varint"
)

// Head is what an entity's own state has of its collections.
type Head struct {
	LastPage uint64
	Trees    []*Tree
}

// Tree is one collection.
type Tree struct {
	Root  Node
	Len   int // rows
	Pages int
	Bytes int // that the pages take in a capture, about
	Log       // zero unless the rows are numbered
}

// Size returns about the bytes that the collection takes in a capture.
func (t *Tree) Size() int { return t.Bytes + len(t.Root) }

// headMark begins a head. No node is so high.
const headMark = 0xff

// IsHead tells a head from a page.
func IsHead(stored []byte) bool { return len(stored) > 0 && stored[0] == headMark }

// Find returns nil if a collection has never had a row.
func (h *Head) Find(name string) *Tree {
	for _, t := range h.Trees {
		if string(t.Root.name()) == name {
			return t
		}
	}
	return nil
}

// Encode returns the head in new memory; nil if it has no collection.
func (h *Head) Encode() []byte {
	if len(h.Trees) == 0 {
		return nil
	}
	size := 8
	for _, t := range h.Trees {
		size += len(t.Root) + 20 + 18*len(t.Eras)
	}
	w := varint.Writer{Buf: append(make([]byte, 0, size), headMark)}
	w.Uint(h.LastPage)
	for _, t := range h.Trees {
		w.Text(t.Root)
		w.Uint(uint64(t.Len))
		w.Uint(uint64(t.Pages))
		w.Uint(uint64(max(0, t.Bytes)))
		t.write(&w)
	}
	return w.Buf
}

// DecodeHead returns a head whose roots share the stored bytes. No bytes are a head without collections.
func DecodeHead(stored []byte) (h Head, err error) {
	if len(stored) == 0 {
		return h, nil
	}
	r := varint.NewReader(stored[1:])
	r.Check(IsHead(stored))
	h.LastPage = r.UpTo(math.MaxInt64)
	for r.Len() > 0 {
		t := &Tree{Root: r.Text()}
		t.Len = int(r.UpTo(math.MaxInt))
		t.Pages = int(r.UpTo(math.MaxInt))
		t.Bytes = int(r.UpTo(math.MaxInt))
		t.read(&r)
		r.Check(t.Root.Valid())
		h.Trees = append(h.Trees, t)
	}
	if !r.Done() {
		return Head{}, ErrDamaged
	}
	return h, nil
}
