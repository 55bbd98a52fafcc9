package demand_test

import (
	"testing"
	"time"

	"github.com/sheaf-go/sheaf/actors/bridge/internal/demand"
)

// While the window is full, a lazy producer gets only empty demands, and may not look at its log.
func TestEmptyDemandDoesNotRenewTheEndOfTheLog(t *testing.T) {
	const newest = size - 1
	w, now := demand.NewWindow(size, 0), time.Unix(0, 0)
	answer := func(ranges []demand.Range) demand.Evidence {
		w.Has(newest)
		return w.Answered(ranges[0], newest)
	}
	if got := answer(w.Demand(now)); got != demand.Certain {
		t.Errorf("a demand that is not filled: got the evidence %d, want Certain", got)
	}
	if got := answer(w.Look(now, true)); got != demand.NoEvidence {
		t.Errorf("an empty demand: got the evidence %d, want none", got)
	}
}

func TestProducerMayIgnoreOnlyNewNumbersUntilItHasAnsweredSuchADemand(t *testing.T) {
	w := demand.NewWindow(size, 0)
	w.Has(3)
	w.Answered(demand.Range{From: 1, To: size}, 3)
	if w.MayIgnore(3) || !w.MayIgnore(4) {
		t.Errorf("with 3 lines it may ignore 3: %v, and 4: %v; want only 4", w.MayIgnore(3), w.MayIgnore(4))
	}
	w.Answered(demand.Range{From: 4, To: size}, 3)
	if w.MayIgnore(4) {
		t.Error("it may ignore a demand like one that it has answered")
	}
}
