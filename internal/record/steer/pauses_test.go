package steer_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/sheaf-go/sheaf/internal/record/steer"
)

func TestPausesFollowTheLastWord(t *testing.T) {
	// A step pauses (+) or resumes (-) a type, or all. Capitals are paused in every app, small
	// letters only in a safe one.
	for steps, want := range map[string]string{
		"+A":          "A",
		"+B +A -B":    "A",
		"+ -A":        "B",
		"+ -A +A":     "AB",
		"+ -A +":      "AB",
		"+A + -":      "",
		"-A +":        "AB",
		"fork":        "ab",
		"fork -A":     "b",
		"+A fork":     "Ab",
		"+ -A fork":   "AB",
		"fork +":      "AB",
		"fork -A +B":  "B",
		"fork - fork": "ab",
	} {
		var s steer.Steering
		for step := range strings.FieldsSeq(steps) {
			before, copied := s.Pauses, slices.Clone(s.Pauses)
			switch step[0] {
			case '+':
				s.Pause(steer.Pause{Type: step[1:], Why: "test"})
			case '-':
				s.Resume(step[1:])
			default:
				s.Pause(steer.Pause{Why: "fork", SafeOnly: true})
			}
			if !slices.Equal(before, copied) || s.Check() != "" {
				t.Errorf("%s: %s has changed the list in place, or spoilt it: %s", steps, step, s.Check())
			}
		}
		got := ""
		for _, name := range []string{"A", "B"} {
			if s.Paused(name, false) != "" {
				got += name
			} else if s.Paused(name, true) != "" {
				got += strings.ToLower(name)
			}
		}
		if got != want {
			t.Errorf("%s: got %q paused, want %q", steps, got, want)
		}
	}
}
