//go:build slow

package main_test

import (
	"encoding/json"
	"maps"
	"os"
	"path/filepath"
	"testing"

	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/internal/testkit/proctest"
)

func TestProbeOfAFolderLeavesItAsItWas(t *testing.T) {
	t.Parallel()
	state := makeState(t, counter[string](), "ann")
	before := filesIn(t, state)
	says(t, "probe --state "+state, "ok         conditional creates\n", "ok         locks: a second process",
		"\nreply ", "verdict: fit for a store; a single caller can expect a reply after")
	left, _ := filepath.Glob(filepath.Join(state, "sheaf-probe-*"))
	if !maps.Equal(filesIn(t, state), before) || len(left) > 0 {
		t.Errorf("the probe has changed files, or has left %v", left)
	}
}

func TestProbeRunsBesideAProgramAndPrintsJSON(t *testing.T) {
	t.Parallel()
	state := makeState(t, counter[string](), "ann")
	in := opened(t, state, 0)
	var report struct {
		Fit       bool
		Checks    []struct{ Check, Outcome string }
		Latencies []struct {
			Median float64 `json:"median_ms"`
		}
	}
	must(t, json.Unmarshal([]byte(says(t, "probe --json --state "+state)), &report))
	if !report.Fit || len(report.Checks) != 7 || len(report.Latencies) != 5 || report.Latencies[4].Median <= 0 {
		t.Errorf("got %+v", report)
	}
	must(t, in.Close(t.Context()))
}

func TestProbeMakesNoMissingFolder(t *testing.T) {
	t.Parallel()
	missing := filepath.Join(t.TempDir(), "volume")
	call(t, "probe", "--state", missing).want(t, 1, "the directory must exist", "volume")
	if _, err := os.Stat(missing); err == nil {
		t.Error("the folder was made")
	}
	call(t, "probe", "--state", "mem://").want(t, 1, "name a directory or a bucket")
}

func TestProbeAlsoChecksTheLocationOfTheBackup(t *testing.T) {
	t.Parallel()
	for location, want := range map[string]string{
		t.TempDir():                       "ok         backup: conditional creates\n",
		filepath.Join(t.TempDir(), "new"): "unchecked  backup: its directory does not exist yet",
		"${BACKUP_URL}":                   "warning    backup: state.backup is neither a URL nor a full path",
	} {
		state := backend.Disk(t.TempDir())
		state.Backup = location
		says(t, "probe --config "+proctest.ConfigFile(t, state), want, "verdict: fit for a store")
	}
}
