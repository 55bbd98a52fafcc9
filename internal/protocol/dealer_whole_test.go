package protocol

import (
	"math"
	"testing"

	"github.com/sheaf-go/sheaf/internal/record/layout"
	"github.com/sheaf-go/sheaf/vnode"
)

func TestCutOfAnInletWaitsForTheEndOfItsMessage(t *testing.T) {
	rules, stream := oneLaneDealer()
	stream.KeepMessagesWhole()
	rules.Reply(vnode.Reply{Kind: vnode.Took, Version: 2, Seen: map[string]uint64{}})
	end := layout.MessageEnd(3)
	stream.Advance(end - 2)

	rules.Open(vnode.Attempt{Number: 1, Version: 2})
	if rules.Cuts() != nil || !stream.Owes() || rules.Limit(stream) != end {
		t.Fatalf("inside a message: got the cuts %v and the limit %d, want none and %d",
			rules.Cuts(), rules.Limit(stream), end)
	}

	stream.Advance(end)
	stream.SetFingerprint(7)
	rules.Due()
	if cuts := rules.Cuts(); len(cuts) != 1 || cuts[0].At != end || cuts[0].Fingerprint != 7 {
		t.Errorf("at its end: got the cuts %v, want one at %d with the fingerprint", cuts, end)
	}
}

func TestInletTakesNoEventsOverFromAnEarlierOne(t *testing.T) {
	for seen, wantLimit := range map[uint64]uint64{0: math.MaxUint64, layout.MessageEnd(1): 0} {
		rules, stream := oneLaneDealer()
		stream.KeepMessagesWhole()
		if limit := rules.Limit(stream); limit != 0 {
			t.Errorf("before the vnode has told its position: got the limit %d, want 0", limit)
		}

		rules.Reply(vnode.Reply{Kind: vnode.Took, Version: 2, Seen: map[string]uint64{"s": seen}})
		if limit := rules.Limit(stream); limit != wantLimit || stream.Inherits() != (seen > 0) {
			t.Errorf("a vnode at %d: got the limit %d, want %d", seen, limit, wantLimit)
		}
	}
}
