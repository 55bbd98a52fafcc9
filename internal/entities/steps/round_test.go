package steps_test

import (
	"testing"

	"github.com/sheaf-go/sheaf/internal/entities/pending"
	"github.com/sheaf-go/sheaf/internal/entities/steps"
)

func TestRepeatOfACallInDoubtShiftsNoLaterID(t *testing.T) {
	causeAfter := func(earlier ...steps.Step) uint64 {
		w := &world{hold: &steps.Hold{Steps: earlier}}
		w.once(func() {
			for range len(earlier) + 1 {
				w.start("call", request{}).Wait()
			}
		})
		return w.hold.Steps[len(earlier)].Head.Cause
	}
	w := new(world)
	w.once(w.script("call"))
	first, repeat := w.hold.Steps[0], w.hold.Steps[0]
	first.Call = "first"
	repeat.Call = "second"
	repeat.Head.ID = first.Call

	if alone, repeated := causeAfter(first), causeAfter(first, repeat); alone != repeated {
		t.Errorf("after a repeat the next call has the cause %d, want %d", repeated, alone)
	}
}

func TestIDsOfUndoingsDoNotDependOnTheirOrder(t *testing.T) {
	causeOfFirst := func(bodies ...string) (cause uint64) {
		round := new(steps.Round)
		for _, body := range bodies {
			void := steps.Step{Sort: steps.Call, Body: []byte(body), Flags: pending.Compensates}
			round.Steps = append(round.Steps, void)
		}
		round.Begin(new(pending.Wait), pending.CauseOfSource(7), 1)
		for _, x := range round.Steps {
			if string(x.Body) == "a" {
				cause = x.Head.Cause
			}
		}
		return cause
	}
	if one, other := causeOfFirst("a", "b"), causeOfFirst("b", "a"); one != other {
		t.Errorf("an undoing has the causes %d and %d", one, other)
	}
}
