package main_test

import (
	"path/filepath"
	"testing"
)

func TestForwardedClusterKeepsItsState(t *testing.T) {
	t.Parallel()
	input, state := inputOf(t, 2000), filepath.Join(t.TempDir(), "state")
	count := func(more ...string) answer {
		return launch(t, append([]string{"cluster", "--instances", "2", "--state", state, "--epoch", "50ms", "--json"}, more...)...).end()
	}
	wantPrinted(t, count("--input", input, "--sources", "6"), input, 6)
	if got := wantPrinted(t, count("--input", input, "--dynamic"), input, 6); got.ResumedFrom == nil {
		t.Error("the second run did not resume")
	}
	count("--input", inputOf(t, 10), "--sources", "6").want(t, 1, "of 6") // the error names the logs
	count("--input", input, "--state", "mem://").want(t, 1, "cannot share")
}
