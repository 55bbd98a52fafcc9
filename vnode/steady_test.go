package vnode_test

import (
	"slices"
	"testing"

	"github.com/sheaf-go/sheaf/vnode"
)

// TestAttachRewindsNoOtherSource: a batch that is on its way while another source is attached counts. After any other change of the
// assignment it is stale, and its source reads it again.
func TestAttachRewindsNoOtherSource(t *testing.T) {
	self, other := vnode.Member{Instance: "a"}, vnode.Member{Instance: "b"}
	view := func(seq uint64, sources ...string) *vnode.View {
		return &vnode.View{
			Seq: seq, Sources: sources, Readers: slices.Repeat([]vnode.Sender{7}, len(sources)), Tips: make([]vnode.SliceID, 2),
			Assignment: vnode.Assignment{Version: seq, Members: []vnode.Member{self, other}, Owners: []int{0, 1}, Since: []uint64{1, 1}},
		}
	}
	for name, c := range map[string]struct {
		change func(*vnode.View)
		want   vnode.ReplyKind
	}{
		"nothing else":    {func(*vnode.View) {}, vnode.Took},
		"a missed record": {func(w *vnode.View) { w.Seq++ }, vnode.Stale},
		"a new term":      {func(w *vnode.View) { w.Term++ }, vnode.Stale},
		"a moved vnode":   {func(w *vnode.View) { w.Assignment.Owners[1] = 0 }, vnode.Stale},
		"a moved source":  {func(w *vnode.View) { w.Readers[2] = 8 }, vnode.Stale},
	} {
		r, next := vnode.NewRules(self, 0, vnode.Activation{}, view(1, "s", "t"), vnode.SliceID{}, nil), view(2, "new", "s", "t")
		c.change(next)
		r.Learn(next)
		if got := r.Deliver(&vnode.Header{Origin: "s", Version: 1, To: 5, Sender: 7}); got.Reply.Kind != c.want || got.Apply != (c.want == vnode.Took) {
			t.Errorf("a new source and %s: got %+v, want the reply %d", name, got, c.want)
		}
	}
}
