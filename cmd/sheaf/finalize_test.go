package main_test

import (
	"strings"
	"testing"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
)

func TestFinalizeRaisesTheLevelOfARunningProgram(t *testing.T) {
	t.Parallel()
	state := backend.Local(t.TempDir())
	state.Level = 6
	in, err := sheaf.Open(t.Context(), sheaf.Config{State: state}, counter[string]())
	if err != nil {
		t.Fatal(err)
	}
	defer in.Close(t.Context())

	for _, step := range []struct {
		flag, says string
		level      int
	}{
		{"--dry-run", "would raise the store from level 6 to level 10", 6},
		{"--json", `{"level_before":6,"level":10}`, 10},
		{"--dry-run=false", "the store has level 10 already", 10},
	} {
		said := call(t, "finalize", "--state", state.Path, step.flag).want(t, 0).out
		if err := in.Flush(t.Context()); err != nil {
			t.Fatal(err)
		}
		if level := in.Status().Level.Current; level != step.level || !strings.Contains(said, step.says) {
			t.Errorf("%s: got level %d and %q, want %d and %q", step.flag, level, said, step.level, step.says)
		}
	}
}
