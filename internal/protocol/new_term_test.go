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

// termOn returns the coordinator of one member with one vnode, whose term has begun on rec.
func termOn(rec *ledger.Record) *protocol.CoordinatorRules {
	self := vnode.Member{Instance: "a", Incarnation: uuid.New()}
	cluster := protocol.Cluster{
		Report:    protocol.MemberReport{From: self, Claim: placement.Claim{Instance: "a"}},
		Placement: protocol.Placement{Static: []string{"a"}},
	}
	limits := protocol.CoordinatorLimits{Interval: time.Second, Timeout: time.Second, Retain: 9, Step: 3}
	rules, _ := protocol.NewCoordinatorRules(self, cluster, limits, rec, 0)
	rules.Outcome(ledger.Won, nil)
	return rules
}

// The coordinator may die between the seal that ends the last source and the one after it. Its
// successor opens that epoch although no vnode asks for it.
func TestNewTermSealsTheLastWakeups(t *testing.T) {
	for _, over := range []bool{false, true} {
		rules := termOn(&ledger.Record{
			Identity:   ledger.Identity{Capacity: 1},
			Tips:       make([]vnode.SliceID, 1),
			Assignment: vnode.Assignment{Owners: []int{vnode.Unowned}},
			Over:       over,
		})
		if opened := !rules.Open().IsZero(); opened != over {
			t.Errorf("term on a record with Over %t: attempt opened %t, want %t", over, opened, over)
		}
	}
}

// A record keeps the number of an attempt that is not sealed, so that no later term uses it again.
func TestNewTermNumbersItsAttemptsAboveTheRecordedOnes(t *testing.T) {
	rules, _ := sealing(t)
	unsealed := rules.Open()
	effects := rules.Request(protocol.Request{Producer: "p"})
	if len(effects) != 1 || effects[0].Append == nil {
		t.Fatalf("effects of a request: got %+v, want one record", effects)
	}

	successor := termOn(effects[0].Append)
	successor.Want()
	if got := successor.Open(); got.Number <= unsealed.Number {
		t.Errorf("first attempt after %v: got %v, want a higher number", unsealed, got)
	}
}
