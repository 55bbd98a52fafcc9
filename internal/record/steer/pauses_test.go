package steer_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/sheaf-go/sheaf/internal/record/steer"
)

func TestPausesFollowTheLastWord(t *testing.T) {
	// A step pauses (+) or resumes (-) a type, or all.
	for steps, want := range map[string]string{
		"+A":       "A",
		"+B +A -B": "A",
		"+ -A":     "B",
		"+ -A +A":  "AB",
		"+ -A +":   "AB",
		"+A + -":   "",
		"-A +":     "AB",
		"+A +":     "AB",
		"+ -A +B":  "B",
		"+ - +":    "AB",
	} {
		var s steer.Steering
		for step := range strings.FieldsSeq(steps) {
			before, copied := s.Pauses, slices.Clone(s.Pauses)
			if step[0] == '+' {
				s.Pause(steer.Pause{Type: step[1:], Why: "test"})
			} else {
				s.Resume(step[1:])
			}
			if !slices.Equal(before, copied) || s.Check() != "" {
				t.Errorf("%s: %s has changed the list in place, or spoilt it: %s", steps, step, s.Check())
			}
		}
		got := ""
		for _, name := range []string{"A", "B"} {
			if s.Paused(name) != "" {
				got += name
			}
		}
		if got != want {
			t.Errorf("%s: got %q paused, want %q", steps, got, want)
		}
	}
}
