package protocol_test

import (
	"testing"

	"github.com/google/uuid"

	"github.com/sheaf-go/sheaf/actors/protocol"
	"github.com/sheaf-go/sheaf/vnode"
)

// TestCutWaitsForWhereVnodesStand: a source is opened again while vnodes have taken later events. It asks every vnode for its
// position, and names no cut before it has read as far as the furthest. The vnodes would refuse a lower cut, and the attempt
// would fail.
func TestCutWaitsForWhereVnodesStand(t *testing.T) {
	view := &vnode.View{Cuts: map[string]uint64{"s": 10}, Assignment: vnode.Assignment{Version: 3, Owners: []int{0, 0}}}
	s := protocol.NewSourceRules("s", 0, view)
	a := vnode.Attempt{Number: 1, Version: 3}
	s.Open(a)
	s.Advance(11)
	for v := range vnode.ID(2) {
		if h, ok := s.Flush(v); !ok || h.From != 10 || h.To != 10 {
			t.Errorf("vnode %d is sent %+v, %t first, want a question at 10", v, h, ok)
		}
		if s.AskDue(v) {
			t.Errorf("vnode %d is to be asked twice", v)
		}
	}
	s.Reply(vnode.Reply{Kind: vnode.Took, Vnode: 0, Origin: "s", Applied: 12})
	if cut, named := s.Cut(); named {
		t.Errorf("the cut is %d, want none before vnode 1 answered", cut.At)
	}
	for _, underWay := range []bool{true, false} {
		s.AskAgain(func(vnode.ID) bool { return underWay })
		if s.AskDue(0) || s.AskDue(1) == underWay {
			t.Errorf("the question is under way: %t; to be asked again: vnode 0, which answered: %t, vnode 1: %t", underWay, s.AskDue(0), s.AskDue(1))
		}
	}
	s.Reply(vnode.Reply{Kind: vnode.Took, Vnode: 1, Origin: "s", Applied: 10})
	if cut, named := s.Cut(); named {
		t.Errorf("the cut is %d, want none below 12, where vnode 0 stands", cut.At)
	}
	s.Advance(12)
	if cut, named := s.Cut(); !named || cut.At != 12 || cut.Attempt != a {
		t.Errorf("the cut is %+v, %t, want 12", cut, named)
	}
}

// TestVnodeThatHoldsBackSaysWhereItStands: a vnode that holds a source back answers its questions all the same. Otherwise two
// sources that were opened again within one attempt would wait for each other's barriers.
func TestVnodeThatHoldsBackSaysWhereItStands(t *testing.T) {
	self := vnode.Member{Instance: "n", Incarnation: uuid.UUID{1}}
	view := &vnode.View{
		Seq: 1, Sources: []string{"s", "t"}, Readers: make([]vnode.Sender, 2),
		Assignment: vnode.Assignment{Version: 3, Members: []vnode.Member{self}, Since: []uint64{1}, Owners: []int{0}},
	}
	r := vnode.NewRules(self, 0, vnode.Activation{}, view, vnode.SliceID{}, nil)
	r.Deliver(&vnode.Header{Origin: "s", Version: 3, To: 7, Barrier: vnode.Attempt{Number: 1, Version: 3}})
	if got := r.Deliver(&vnode.Header{Origin: "s", Version: 3, From: 7, To: 9}); !got.Hold {
		t.Errorf("what comes after the barrier: %+v, want it held", got)
	}
	got := r.Deliver(&vnode.Header{Origin: "s", Version: 3, From: 5, To: 5})
	if got.Hold || got.Reply.Kind != vnode.Took || got.Reply.Applied != 7 || !got.Reply.Barrier.IsZero() {
		t.Errorf("a question at 5: %+v, want an answer at once: 7, and no barrier counted", got)
	}
}

// TestVnodeBehindTheSealGetsNothingTwice: a vnode was restored from an older slice than the newest sealed one, and its owner has not
// heard of the seal. It refuses all that the source sends. The source must not send it the same events after each refusal, only once the
// vnode has restarted from the sealed slice.
func TestVnodeBehindTheSealGetsNothingTwice(t *testing.T) {
	view := &vnode.View{Cuts: map[string]uint64{"s": 10}, Assignment: vnode.Assignment{Version: 3, Owners: []int{0}}}
	s := protocol.NewSourceRules("s", 0, view)
	s.Flush(0) // the question for its position
	s.Reply(vnode.Reply{Kind: vnode.Took, Origin: "s", Applied: 10})
	s.Advance(15)
	sent, _ := s.Flush(0)
	for range 3 {
		if s.Reply(vnode.Reply{Kind: vnode.Gap, Origin: "s", Applied: 7, Round: sent.Round}) || s.Replaying() {
			t.Fatal("the events are to be read again, though the vnode would refuse them")
		}
		if h, ok := s.Flush(0); ok {
			t.Fatalf("the vnode is sent %+v at once", h)
		}
	}
	s.AskAgain(func(vnode.ID) bool { return false })
	if h, ok := s.Flush(0); !ok || h.From != h.To {
		t.Errorf("after a while the vnode is sent %+v, %t, want a question", h, ok)
	}
	if !s.Reply(vnode.Reply{Kind: vnode.Gap, Origin: "s", Applied: 10, Round: vnode.AnyRound}) || s.At() != 10 || !s.Takes(0, 11) {
		t.Errorf("the vnode has restarted at 10: it is sent events after %d, want 10", s.At())
	}
}
