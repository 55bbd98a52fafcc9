package steer_test

import (
	"testing"

	"github.com/sheaf-go/sheaf/internal/record/steer"
)

func TestResumeCountsOnlyForTheTypesThatWerePaused(t *testing.T) {
	var s steer.Steering
	resume := func(callType string, now int64, want [3]int64) {
		t.Helper()
		s.ResumeAt(callType, now)
		got := [3]int64{s.ResumedAt("a"), s.ResumedAt("b"), s.ResumedAt("c")}
		if got != want || s.Check() != "" {
			t.Errorf("at %d: got %v, want %v %s", now, got, want, s.Check())
		}
	}
	resume(steer.AllTypes, 1, [3]int64{})
	s.Pause(steer.Pause{Type: "a", Why: "test"})
	resume(steer.AllTypes, 2, [3]int64{2, 0, 0})
	s.Pause(steer.Pause{Type: steer.AllTypes, Why: "test"})
	resume("b", 3, [3]int64{2, 3, 0})
	resume(steer.AllTypes, 4, [3]int64{4, 3, 4})
}
