package explain_test

import (
	"testing"

	"github.com/sheaf-go/sheaf/internal/base/errkind"
	"github.com/sheaf-go/sheaf/internal/entities/pending"
)

func TestStepShowsItsDeadlineAndIsNotStuckBeforeIt(t *testing.T) {
	for pattern, wait := range map[string]pending.Wait{
		`false .* Its deadline is in 20 s.`:   {StopAt: began + 30_000},
		`true .* It was asked to stop: late.`: {StopAt: began, Interruption: &errkind.Error{Text: "late"}},
	} {
		w := world{}
		w.command("A/1", pending.Holder, "buy", "@web", 0)
		w["A/1"][0].Since -= 120_000
		w.add("A/1", pending.Stored{Name: "claim", To: "B/1", From: pending.RunningStep}, pending.Head{Step: 7}, wait)
		e, _ := w.explain(t, "A/1")
		want(t, []any{e.Hold.Holder.Stuck, e.Hold.Steps[0].Next}, pattern)
	}
}

func TestFailureOfAHolderIsOfferedAsTheEndOfItsDoubt(t *testing.T) {
	for pattern, flags := range map[string]pending.Flags{
		`Its other steps are still taken back`: pending.Unsettled,
		`Interrupts`:                           pending.Unsettled | pending.Settled,
	} {
		w := world{}
		w.command("A/1", pending.Holder, "buy", "@web", 0)
		step := pending.Stored{Name: "pay", Call: "own", From: pending.RunningStep}
		w.add("A/1", step, pending.Head{ID: "seen"}, pending.Wait{Flags: flags})
		e, _ := w.explain(t, "A/1")
		want(t, e.Hold.Holder.Offers[0].Effect, ".*"+pattern+".*")
		want(t, e.Hold.Steps[0].CallID, "seen")
	}
}
