package vnode

import "github.com/sheaf-go/sheaf/internal/rows"

// The pages of collections are keys, and compaction counts them. But people want the number of entities.

// rowPages counts the pages of collections among the keys of a slice.
type rowPages struct {
	expected bool // the keys are those of entities; in any other app, a key may only look like a page
	inMemory int  // a part of [sliceFacts].keys
	absent   int  // a part of [coldPart].absent
}

// bring counts pages that have come from the tables into the memory; a negative number has left it.
func (r *rowPages) bring(n int) {
	r.inMemory += n
	r.absent -= n
}

// ExpectPages implements [access.Slice].
func (s *untypedSlice[K, S]) ExpectPages() { s.rowPages.expected = true }

// CountPages implements [access.Slice].
func (s *untypedSlice[K, S]) CountPages() int { return pagesOf(&s.sliceFacts) }

// pagesOf returns how many of the keys that lenOf counts are pages.
func pagesOf(s *sliceFacts) int {
	if s.cold == nil {
		return s.rowPages.inMemory
	}
	return s.rowPages.inMemory + max(0, s.rowPages.absent)
}

func (s *Slice[K, S]) isPage(k *K) bool { return s.rowPages.expected && rows.IsPage(s.ops.text(k)) }
