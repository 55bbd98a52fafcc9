package vnode_test

import (
	"math"
	"testing"

	"github.com/sheaf-go/sheaf/internal/partition/lane"
	"github.com/sheaf-go/sheaf/vnode"
)

// An earlier activation has rested in an attempt, and this one has captured for it. The seal keeps the tip, so only the rules can notice.
func TestCaptureThatAnEpochHasPassedIsTakenAgain(t *testing.T) {
	self := vnode.Member{Instance: "a"}
	view := func(epoch vnode.Epoch) *vnode.View {
		return &vnode.View{
			Seq: uint64(epoch) + 1, Epoch: epoch, Tips: make([]vnode.SliceID, 1), Lanes: new(lane.Table),
			Generations: map[string]uint64{"p": 1}, Openers: map[string]vnode.Sender{"p": 7},
			Assignment: vnode.Assignment{Members: []vnode.Member{self}, Owners: []int{0}, Since: []uint64{1}},
		}
	}
	r := vnode.NewRules(self, 0, vnode.Activation{N: 2}, view(0), vnode.SliceID{}, nil)
	r.Deliver(&vnode.Header{Origin: "p", Generation: 1, To: 5, Sender: 7})
	if r.Rest(r.Open(vnode.Attempt{Number: 1}).Capture) {
		t.Fatal("it rests with a position that is not sealed")
	}
	if step := r.Learn(view(2)); !step.Passed || step.Lost || len(step.Acks) > 0 {
		t.Errorf("after the seal: got %+v, want only Passed", step)
	}
	if late := r.Open(vnode.Attempt{Number: 2}); late.Capture != nil {
		t.Error("it captures for an attempt that is sealed")
	}
	if next := r.Open(vnode.Attempt{Number: 3}).Capture; r.Rest(next) || next.Producers["p"].At != 5 {
		t.Errorf("the next capture is %+v, want one with the position", next)
	}
}

// The memory of a delta does not follow from its first entries, which may be much larger than the others.
func TestDeltaHasLittleUnusedRoom(t *testing.T) {
	ops := vnode.NewKeyOps[uint64]()
	s := vnode.NewSlice(ops, vnode.DefaultCodec[[]byte]())
	for k := range uint64(20_000) {
		s.Upsert(ops.Hash(k), k)
	}
	for _, state := range s.All {
		*state = make([]byte, 1<<20)
		break
	}
	delta, _, err := s.Capture(nil, math.MaxUint64, 1)
	if err != nil || cap(delta) > 8*len(delta) {
		t.Errorf("a delta of %d bytes takes %d: %v", len(delta), cap(delta), err)
	}
}
