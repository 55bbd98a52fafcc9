package steps_test

import (
	"slices"
	"testing"

	"github.com/sheaf-go/sheaf/internal/entities/pending"
	"github.com/sheaf-go/sheaf/internal/entities/steps"
)

func TestLoserIsTakenBackIfARetryHasMadeAllCallsOfARaceAgain(t *testing.T) {
	w := new(world)
	w.once(w.script("call,call"))
	for i := range w.hold.Steps {
		w.hold.Steps[i].Flags |= pending.Inherited
	}

	var undone []int
	w.once(func() {
		rivals := []steps.Handle{w.start("call", request{}), w.start("call", request{})}
		for i, h := range rivals {
			h.Undo(func() { undone = append(undone, i) })
		}
		w.run.Race(rivals)
		for _, h := range rivals {
			h.Wait()
		}
		w.run.TakeBack(steps.Ending{}, func(undo func()) { undo() })
	})
	if !slices.Equal(undone, []int{1}) {
		t.Errorf("the rivals %v are taken back, want only the second", undone)
	}
}
