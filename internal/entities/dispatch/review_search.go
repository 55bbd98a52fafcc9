package dispatch

import (
	"slices"

	"github.com/sheaf-go/sheaf/vnode"
)

// reviewSearch decides when a term searches for the reviews of other releases. A move alone makes none
// of these, so it searches only:
//
//   - at its beginning;
//   - after a member has left, which may have run another release;
//   - after a move that follows its orders. An owner with another release ignores an order, and a crash
//     may lose it. In both cases the vnode later gets another owner.
type reviewSearch struct {
	last    vnode.Assignment
	current bool // a search has begun, and no member has left since
	moved   bool // the assignment has changed since then
	ordered bool // the last search that has ended has given orders
}

func (s *reviewSearch) follow(next vnode.Assignment) {
	if next.Version == s.last.Version && s.last.Members != nil {
		return
	}
	hasLeft := func(m vnode.Member) bool { return !slices.Contains(next.Members, m) }
	if slices.ContainsFunc(s.last.Members, hasLeft) {
		s.current = false
	}
	s.moved = true
	s.last = next
}

func (s *reviewSearch) isOwed() bool { return !s.current || s.ordered && s.moved }

func (s *reviewSearch) begin() {
	s.current = true
	s.moved = false
}

func (s *reviewSearch) end(ordered bool) { s.ordered = ordered }
