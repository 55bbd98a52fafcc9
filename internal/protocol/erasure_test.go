package protocol_test

import (
	"testing"
	"time"

	"github.com/google/uuid"

	"github.com/sheaf-go/sheaf/internal/erase"
	"github.com/sheaf-go/sheaf/internal/ledger"
	"github.com/sheaf-go/sheaf/internal/partition/placement"
	"github.com/sheaf-go/sheaf/internal/protocol"
	"github.com/sheaf-go/sheaf/internal/record/steer"
	"github.com/sheaf-go/sheaf/vnode"
)

// An output passes the last epoch by record 11, and says so only after record 12 has released the history.
// The floor must then rise to 12, although the next epoch is an hour away.
func TestErasingDoesNotWaitForTheIntervalAfterALateOutput(t *testing.T) {
	t.Run("taken", func(t *testing.T) {
		eraseAfter(t, func(c *protocol.CoordinatorRules) []protocol.Effect {
			return c.SinkTook(ledger.Output{Name: "rows", Epoch: 5, Seq: 11})
		})
	})
	t.Run("parked", func(t *testing.T) {
		eraseAfter(t, func(c *protocol.CoordinatorRules) []protocol.Effect {
			return c.Parked(protocol.Parking{Output: "rows", After: 4, Through: 5, Seq: 11})
		})
	})
}

func eraseAfter(t *testing.T, lateNews func(*protocol.CoordinatorRules) []protocol.Effect) {
	t.Helper()
	self := vnode.Member{Instance: "a", Incarnation: uuid.New()}
	outputs := []ledger.Output{{Name: "rows", Epoch: 4, Seq: 10}}
	rec := &ledger.Record{
		Seq: 11, Epoch: 5, High: 5, Outputs: outputs,
		Identity: ledger.Identity{Capacity: 1}, Tips: make([]vnode.SliceID, 1),
		Assignment: vnode.Assignment{Owners: []int{vnode.Unowned}},
	}
	round := steer.Round{Seq: 9, Asked: true, High: 3, Old: 4, Clean: 11, Delivered: 12, Released: 12}
	rec.Erasure.Round = round
	cluster := protocol.Cluster{
		Report:    protocol.MemberReport{From: self, Claim: placement.Claim{Instance: "a"}},
		Placement: protocol.Placement{Static: []string{"a"}},
		Program:   ledger.Program{Outputs: outputs},
	}
	limits := protocol.CoordinatorLimits{Interval: time.Hour, Timeout: time.Hour, Retain: 99, Step: 99}
	rules, first := protocol.NewCoordinatorRules(self, cluster, limits, rec, 0)
	rules.AssumeEpochBegan()

	var create func([]protocol.Effect)
	create = func(effects []protocol.Effect) {
		for _, e := range effects {
			if e.Append != nil {
				rec = e.Append
				create(rules.Outcome(ledger.Won, nil))
				rules.FloorStored(rec.Floor.K)
			}
		}
	}
	create(first)
	create(lateNews(rules))
	for range 10 {
		create(rules.Erase(erase.Look{At: rec}))
	}

	if !erase.Sweepable(rec) {
		t.Errorf("record %d has the floor %d, want 12", rec.Seq, rec.Floor.Seq)
	}
	if rec.Seq > 14 {
		t.Errorf("the newest record is %d, want at most two for the round", rec.Seq)
	}
}
