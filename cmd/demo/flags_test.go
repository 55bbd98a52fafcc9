//go:build slow

package main_test

import (
	"encoding/json"
	"maps"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"time"

	demo "github.com/sheaf-go/sheaf/cmd/demo"
	"github.com/sheaf-go/sheaf/internal/testkit/slowtest"
)

// printed is what --json prints.
type printed struct {
	Epoch       uint64            `json:"epoch"`
	Cut         map[string]uint64 `json:"cut"`
	Records     int               `json:"records"`
	Airports    demo.Board        `json:"airports"`
	Keys        int               `json:"keys"`
	Flights     int               `json:"flights"`
	ResumedFrom *printed          `json:"resumed_from"`
}

// wantPrinted checks that a command succeeded, and printed nothing but the JSON of a whole input.
func wantPrinted(t *testing.T, a answer, input string, sources int) (got printed) {
	t.Helper()
	if err := json.Unmarshal([]byte(a.want(t, 0).out), &got); err != nil {
		t.Fatalf("demo %q: got %q: %v", a.args, a.out, err)
	}
	want := newPlain(t, input, sources).finish(t)
	if got.Epoch == 0 || got.Records != len(want.rows) || got.Flights != len(want.rows) || got.Keys != len(want.states) ||
		!maps.Equal(got.Cut, want.cuts) || !maps.Equal(got.Airports, want.board) {
		t.Errorf("demo %q: got %+v, want cut %v, %d keys and board %v", a.args, got, want.cuts, len(want.states), want.board)
	}
	return got
}

func TestJSONSaysWhereARunHasResumed(t *testing.T) {
	input := inputOf(t, 500)
	args := []string{"run", "--input", input, "--sources", "2", "--state", filepath.Join(t.TempDir(), "state"), "--json"}
	first := wantPrinted(t, call(args...), input, 2)
	again := wantPrinted(t, call(args...), input, 2)
	if first.ResumedFrom != nil || again.ResumedFrom == nil || again.ResumedFrom.Records != 500 {
		t.Errorf("resumed from %+v and then from %+v, want nothing and then 500 rows", first.ResumedFrom, again.ResumedFrom)
	}
}

func TestSlowAndVerboseTakeEffect(t *testing.T) {
	t.Parallel()
	input, began := inputOf(t, 10), time.Now()
	call("run", "--input", input, "--epoch", "10ms", "--slow", "1s", "--verbose").want(t, 0,
		"vnodes have loaded their state", "source opened", ": 10 flights")
	if took := time.Since(began); took < time.Second {
		t.Errorf("took %v, want a second or more", took)
	}
}

func TestClusterCountsAnyInput(t *testing.T) {
	t.Parallel()
	input := inputOf(t, 2000)
	for _, instances := range []string{"1", "3"} {
		out := t.TempDir()
		got := launch(t, "cluster", "--instances", instances, "--input", input, "--sources", "4", "--epoch", "50ms", "--out", out, "--json", "--verbose").end()
		wantPrinted(t, got.want(t, 0, "n0: "), input, 4)
		files := newPlain(t, input, 4)
		if files.check(t, out); sum(files.last.Cuts) != 2000 {
			t.Errorf("%s instances: the last file has the cut %v, want all rows", instances, files.last.Cuts)
		}
	}
}

func TestChaosChangesNoResult(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("no process can be stopped")
	}
	slowtest.Mark(t, "kills processes for some seconds")
	t.Parallel()
	input := inputOf(t, 2000)
	got := launch(t, "cluster", "--dynamic", "--chaos", "kill 1s, stop=200ms", "--input", input, "--epoch", "50ms", "--json").end()
	wantPrinted(t, got.want(t, 0, "kill: n", "stop: n", "back: n"), input, 3)
	launch(t, "cluster", "--dynamic", "--chaos", "kill 1h", "--input", input, "--rate", "0").end().want(t, 1, "before the first kill")
}

func TestFlagsRefuseMistakes(t *testing.T) {
	for args, want := range map[string]string{
		"run --slow -1s":                     "--slow -1s",
		"cluster --chaos kill=1s":            "add --dynamic",
		"cluster --dynamic --chaos hug=1s":   "want kill or stop",
		"cluster --dynamic --chaos kill=1ms": "100ms or more",
		"cluster --dynamic --kills 1":        "--kills goes only with --instances",
		"cluster --dynamic --instances 0":    "want 1 to 64",
	} {
		call(strings.Fields(args)...).want(t, 2, want)
	}
}

func TestClusterKeepsItsState(t *testing.T) {
	t.Parallel()
	input, state := inputOf(t, 2000), filepath.Join(t.TempDir(), "state")
	count := func(more ...string) answer {
		args := []string{"cluster", "--instances", "2", "--state", state, "--epoch", "50ms", "--json"}
		return launch(t, append(args, more...)...).end()
	}
	wantPrinted(t, count("--input", input, "--sources", "6"), input, 6)
	if got := wantPrinted(t, count("--input", input, "--dynamic"), input, 6); got.ResumedFrom == nil {
		t.Error("the second run did not resume")
	}
	count("--input", inputOf(t, 10), "--sources", "6").want(t, 1, "of 6") // the error names the logs
	count("--input", input, "--state", "mem://").want(t, 1, "cannot share")
}
