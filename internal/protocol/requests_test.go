package protocol_test

import (
	"errors"
	"math"
	"strings"
	"testing"
	"time"

	"github.com/google/uuid"

	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/internal/ledger"
	"github.com/sheaf-go/sheaf/internal/partition/placement"
	"github.com/sheaf-go/sheaf/internal/protocol"
	"github.com/sheaf-go/sheaf/vnode"
)

// TestRequestsDoNotKeepEpochsFromBeingOpened: a client asks for one name after the other, so that a request always waits. It also asks
// for names that no record may hold: a record that cannot be written would end the coordinator.
func TestRequestsDoNotKeepEpochsFromBeingOpened(t *testing.T) {
	self := vnode.Member{Instance: "a", Incarnation: uuid.New()}
	rec := &ledger.Record{Identity: ledger.Identity{Capacity: 1}, Tips: make([]vnode.SliceID, 1)}
	limits := protocol.CoordinatorLimits{Interval: time.Second, Timeout: time.Second, Retain: 9, Step: 3, Producers: 9, Sources: 1}
	cluster := protocol.Cluster{
		Report:    protocol.MemberReport{From: self, Claim: placement.Claim{Instance: "a"}},
		Placement: protocol.Placement{Static: []string{"a"}},
	}
	rules, _ := protocol.NewCoordinatorRules(self, cluster, limits, rec, 0)
	for _, r := range []protocol.Request{{Producer: strings.Repeat("p", 1000)}, {Producer: "\xff"}, {Source: strings.Repeat("s", 1000)}, {}} {
		r.From = self
		rules.Request(r)
	}
	refused := 0
	ask := func() []protocol.Effect {
		return rules.Request(protocol.Request{Producer: "p", Version: math.MaxUint64})
	}
	ask()
	rules.Want()
	for n := 0; rules.Open().IsZero(); n++ {
		if n == 100 {
			t.Fatal("100 records were created for requests, and no attempt was opened")
		}
		ask()
		for _, e := range rules.Outcome(ledger.Won, nil) {
			if e.Response != nil && e.Response.Err != nil {
				refused++
			}
		}
	}
	if refused != 4 {
		t.Errorf("%d requests were refused, want the 4 with impossible names", refused)
	}
}

// TestNoRefusalRestsOnARecordThatMayLose: the store is slow, so a caller gives up on its pin and asks again. Both
// requests wait for the same record. The caller may hear that the name is taken only once that record exists.
func TestNoRefusalRestsOnARecordThatMayLose(t *testing.T) {
	self := vnode.Member{Instance: "a", Incarnation: uuid.New()}
	rec := &ledger.Record{
		Seq: 5, Epoch: 2, Tips: make([]vnode.SliceID, 1),
		Assignment: vnode.Assignment{Members: []vnode.Member{self}, Owners: []int{0}},
	}
	cluster := protocol.Cluster{
		Report: protocol.MemberReport{From: self}, Placement: protocol.Placement{Static: []string{"a"}},
	}
	rules, _ := protocol.NewCoordinatorRules(self, cluster, protocol.CoordinatorLimits{Retain: 64}, rec, 0)

	// The first record of the term is on its way, and has the term's number.
	term := rec.Seq + 1
	rules.Request(protocol.Request{Pin: "p", Version: term, Ticket: 1})
	rules.Request(protocol.Request{Pin: "p", Version: term, Ticket: 2})
	if early := responsesOf(rules.Outcome(ledger.Won, nil)); len(early) > 0 {
		t.Fatalf("before the pin is durable: got the responses %+v, want none", early)
	}

	got := responsesOf(rules.Outcome(ledger.Won, nil))
	if len(got) != 2 || got[0].Err != nil || !errors.Is(got[1].Err, backend.ErrPinTaken) || got[1].Seq != got[0].Seq {
		t.Errorf("after it: got %+v, want a grant, and a refusal on the same record", got)
	}
}

func responsesOf(effects []protocol.Effect) (all []protocol.Response) {
	for _, e := range effects {
		if e.Response != nil {
			all = append(all, *e.Response)
		}
	}
	return all
}
