package dispatch

import (
	"testing"

	"github.com/sheaf-go/sheaf/vnode"
)

func TestMovesAloneCauseNoSearchForReviews(t *testing.T) {
	var s reviewSearch
	for version, c := range []struct {
		what, members    string
		searches, orders bool
	}{
		{"the term begins", "ab", true, false},
		{"a vnode moves", "ab", false, false},
		{"a member joins", "abc", false, false},
		{"a member is replaced", "abd", true, true},
		{"a vnode moves after orders", "abd", true, false},
		{"another one moves", "abd", false, false},
	} {
		next := vnode.Assignment{Version: uint64(version)}
		for _, name := range c.members {
			next.Members = append(next.Members, vnode.Member{Instance: string(name)})
		}
		if s.follow(next); s.isOwed() != c.searches {
			t.Fatalf("%s: a search is owed: got %v, want %v", c.what, s.isOwed(), c.searches)
		}
		if c.searches {
			s.begin()
			s.end(c.orders)
		}
		if s.follow(next); s.isOwed() {
			t.Fatalf("%s: the next record causes another search", c.what)
		}
	}
}
