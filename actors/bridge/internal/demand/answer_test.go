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

func TestProducerThatIgnoresProbesGetsThreeAndEachAfterAnAnswer(t *testing.T) {
	w, now := demand.NewWindow(size, 0), time.Unix(0, 0)
	first := w.Demand(now)[0]
	for round := range 5 {
		if probe := w.Probe(now); probe != nil {
			t.Errorf("round %d: got %v, although it has answered nothing since the last probe", round, probe)
		}
		w.Has(3)
		w.Answered(first, 3)
		if probe := w.Probe(now); (probe != nil) != (round < 3) {
			t.Errorf("round %d: got the probe %v", round, probe)
		}
	}
	if !w.MayIgnore(4) {
		t.Error("it must answer a demand like those that it has ignored")
	}
}

func TestProbeWaitsWhileItsProducerIsHeld(t *testing.T) {
	w, now := demand.NewWindow(size, 0), time.Unix(0, 0)
	w.Answered(w.Demand(now)[0], 3)
	w.Connect(demand.Restart, now)
	if probe := w.Probe(now); probe != nil {
		t.Errorf("got %v right after a restart", probe)
	}
	if w.Probe(now.Add(time.Second)) == nil {
		t.Error("got no probe a second later")
	}
}

// A lazy producer may read a block for any demand.
func TestAnswerToAProbeIsNoSignOfTheEndOfTheLog(t *testing.T) {
	w, now := demand.NewWindow(size, 0), time.Unix(0, 0)
	first := w.Demand(now)[0]
	w.Has(size)
	w.Answered(first, size)
	probe := w.Probe(now)[0]
	w.Has(2 * size)
	if got := w.Answered(probe, 2*size); got != demand.NoEvidence {
		t.Errorf("got the evidence %d, want none", got)
	}
}
