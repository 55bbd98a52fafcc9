package rows

import (
	"bytes"
	"fmt"
	"slices"

	"github.com/sheaf-go/sheaf/internal/base/varint"
)

// A member that follows a map keeps its leaves by their pages, in a [Picture]. It gets them in patches,
// each of one moment. A patch has the pages that were written since the last one, and then some more
// leaves of a walk through the tree, until that has come to its end.
//
// So the picture is exact after a patch that leaves nothing open, however busy the entity was meanwhile:
// a leaf was either written since the walk began, or has kept its keys, which the walk has passed.

// Patch makes a [Batch] the answer to a request with a place.
type Patch struct {
	Afresh bool     // the trail does not continue that place, so the reader drops all, and the walk begins anew
	Behind bool     // the trail has further pages, and the walk has not moved
	Place  Place    // for the next request
	Pages  []uint64 // of each leaf of the batch; those of the walk come last
	Gone   []uint64 // pages that are no leaves of the collection
}

// rootPage stands for the root, which is in the head.
const rootPage = 0

// A patch takes no further page of the trail once it has so many, or so many bytes.
const (
	mostPatched     = 1024
	mostPatchedSize = 1 << 20
)

// IsOpen reports whether a batch is a patch after which the reader's picture may be torn.
func (b *Batch) IsOpen() bool { return b.Patch != nil && (b.Patch.Behind || b.More) }

// AnswerSince is [Request.Answer] for a request with a place. The stretch follows that place, and is of the
// same moment as the head and the pages.
func (r *Request) AnswerSince(
	owner string, head []byte, written Stretch, lookup LookupFunc,
) (b Batch, lacks []string, err error) {
	h, err := DecodeHead(head)
	if err != nil {
		return b, nil, fmt.Errorf("read the collections of %.200q: %w", owner, err)
	}
	b.Patch = &Patch{Afresh: !written.continues, Place: written.end}

	// No trail tells of the root, and it is small.
	var root Node
	if t := h.Find(r.Collection); t != nil {
		root = t.Root
	}
	b.patch(r.Collection, rootPage, root)

	lacks, err = b.patchWritten(owner, r.Collection, written.steps, lookup)
	if err != nil || len(lacks) > 0 || b.Patch.Behind {
		return b, lacks, err
	}

	walk := *r
	if b.Patch.Afresh {
		walk.Span = Span{}
		walk.Leaves = WalkLeaves
	}
	if walk.Leaves == 0 { // the reader has come to the end before
		return b, nil, nil
	}
	found, lacks, err := walk.walk(owner, &h, lookup, func(page uint64) {
		b.Patch.Pages = append(b.Patch.Pages, page)
	})
	b.Leaves = append(b.Leaves, found.Leaves...)
	b.More = found.More
	return b, lacks, err
}

// WalkLeaves is the [Request].Leaves of a reader whose walk has not ended.
const WalkLeaves = 64

// patchWritten adds the pages of some steps. If it lacks some, it returns their keys.
func (b *Batch) patchWritten(owner, collection string, steps []step, lookup LookupFunc) (lacks []string, _ error) {
	taken, size := map[uint64]bool{}, 0
	for _, s := range steps {
		if taken[s.page] {
			continue
		}
		if len(taken) == mostPatched || size >= mostPatchedSize {
			b.Patch.Behind = true
			b.Patch.Place.Position = s.position - 1
			break
		}
		taken[s.page] = true

		key := PageKey(owner, s.page)
		switch n, known := lookup(key); {
		case !known:
			lacks = append(lacks, key)
		case n != nil && !n.Valid():
			return nil, damagedPage(owner, s.page)
		default:
			size += b.patch(collection, s.page, n)
		}
	}
	return lacks, nil
}

// patch adds what a page has now, which is nil after its deletion. It returns the bytes that it has added.
func (b *Batch) patch(collection string, page uint64, n Node) (size int) {
	if n == nil || !n.IsLeaf() || n.isEmpty() || string(n.name()) != collection {
		b.Patch.Gone = append(b.Patch.Gone, page)
		return 0
	}
	b.Leaves = append(b.Leaves, n)
	b.Patch.Pages = append(b.Patch.Pages, page)
	return len(n)
}

// Continue makes a request with a place the next one, after a batch has answered it.
func (r *Request) Continue(b *Batch) {
	r.Since = new(b.Patch.Place)
	switch {
	case b.Patch.Behind:
	case b.More:
		var lastKey []byte
		for lastKey = range b.Leaves[len(b.Leaves)-1].Rows() {
		}
		r.Span = Span{}
		r.Span.Pass(lastKey)
		r.Leaves = WalkLeaves
	default:
		r.Span = Span{}
		r.Leaves = 0
	}
}

// write appends Afresh and Behind as numbers, the place, and both lists with their lengths.
func (p *Patch) write(w *varint.Writer) {
	writeFlag(w, p.Afresh)
	writeFlag(w, p.Behind)
	w.Uint(p.Place.Trail)
	w.Uint(p.Place.Position)
	for _, list := range [][]uint64{p.Pages, p.Gone} {
		w.Uint(uint64(len(list)))
		for _, page := range list {
			w.Uint(page)
		}
	}
}

func (p *Patch) read(r *varint.Reader) {
	p.Afresh = readFlag(r)
	p.Behind = readFlag(r)
	p.Place = Place{Trail: r.Uint(), Position: r.Uint()}
	for _, list := range []*[]uint64{&p.Pages, &p.Gone} {
		for range r.Count(1) {
			*list = append(*list, r.Uint())
		}
	}
}

// adoptLeaves ends the decoding of a patch, and reports whether its leaves fit it. It copies them, since a
// picture keeps each until its page is written, and would keep the whole message with it.
func (b *Batch) adoptLeaves() (fit bool) {
	for i, leaf := range b.Leaves {
		b.Leaves[i] = bytes.Clone(leaf)
	}
	return len(b.Patch.Pages) == len(b.Leaves) && !slices.ContainsFunc(b.Leaves, Node.isEmpty) &&
		(!b.More || len(b.Leaves) > 0)
}
