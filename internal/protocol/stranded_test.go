package protocol_test

import (
	"testing"
	"time"

	"github.com/google/uuid"

	"github.com/sheaf-go/sheaf/internal/ledger"
	"github.com/sheaf-go/sheaf/internal/partition/placement"
	"github.com/sheaf-go/sheaf/internal/protocol"
	"github.com/sheaf-go/sheaf/vnode"
)

// withLaggingSink returns the coordinator "a" of a static cluster. An epoch is wanted, and by the
// newest record the sink of the output "rows" lacks epoch 1.
func withLaggingSink(members ...string) *protocol.CoordinatorRules {
	self := vnode.Member{Instance: "a", Incarnation: uuid.New()}
	outputs := []ledger.Output{{Name: "rows"}}
	rec := &ledger.Record{
		Seq: 2, Epoch: 1, High: 1, Outputs: outputs,
		Identity: ledger.Identity{Capacity: 2}, Tips: make([]vnode.SliceID, 2),
		Assignment: vnode.Assignment{Owners: []int{vnode.Unowned, vnode.Unowned}},
	}
	cluster := protocol.Cluster{
		Report:    protocol.MemberReport{From: self, Claim: placement.Claim{Instance: "a"}},
		Placement: protocol.Placement{Static: members},
		Program:   ledger.Program{Outputs: outputs},
	}
	limits := protocol.CoordinatorLimits{
		Interval: time.Millisecond, Timeout: attemptTimeout, Retain: 9, Step: 9,
	}
	rules, _ := protocol.NewCoordinatorRules(self, cluster, limits, rec, 0)
	rules.Outcome(ledger.Won, nil)
	rules.Want()
	return rules
}

func recordsProgress(effects []protocol.Effect) bool {
	for _, e := range effects {
		if e.Append != nil && e.Append.Outputs[0].Epoch == 1 {
			return true
		}
	}
	return false
}

// A rollback is refused until the store knows that the sinks have their messages. It is needed most
// when no epoch can be sealed.
func TestProgressOfSinksIsRecordedWithoutASeal(t *testing.T) {
	took := ledger.Output{Name: "rows", Epoch: 1, Seq: 2}

	closing := withLaggingSink("a")
	if recordsProgress(closing.SinkTook(took)) {
		t.Error("the progress has its own record, although a seal is on its way")
	}
	if !recordsProgress(closing.Conclude()) {
		t.Error("the progress is not recorded when the instance closes during an attempt")
	}

	stalled := withLaggingSink("a")
	stalled.SinkTook(took)
	if !recordsProgress(stalled.Tick(attemptTimeout)) {
		t.Error("the progress is not recorded when an attempt times out")
	}

	if blocked := withLaggingSink("a", "absent"); !recordsProgress(blocked.SinkTook(took)) {
		t.Error("the progress is not recorded while a member is absent")
	}
}
