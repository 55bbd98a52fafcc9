//go:build slow

package main_test

import (
	"strings"
	"testing"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/internal/engine/storehook"
)

func TestFinalizeRaisesTheLevelOfARunningProgram(t *testing.T) {
	t.Parallel()
	state := backend.Local(t.TempDir())
	in, err := sheaf.Open(storehook.WithLevel(t.Context(), 10), sheaf.Config{State: state}, counter[string]())
	if err != nil {
		t.Fatal(err)
	}
	defer in.Close(t.Context())

	for _, step := range []struct {
		flag, says string
		level      int
	}{
		{"--dry-run", "would raise the store from level 10 to level 11", 10},
		{"--json", `{"level_before":10,"level":11}`, 11},
		{"--dry-run=false", "the store has level 11 already", 11},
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
