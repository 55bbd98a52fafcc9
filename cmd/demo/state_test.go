//go:build slow

package main_test

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/internal/ledger"
	"github.com/sheaf-go/sheaf/internal/testkit/slowtest"
)

// made is a state with some sealed epochs.
type made struct{ input, state, out string }

// makeState counts the rows of an input again and again, until some epochs are sealed.
func makeState(t *testing.T) made {
	t.Helper()
	input := newEndless(t, inputOf(t, 6000))
	m := made{input.path, filepath.Join(t.TempDir(), "state"), filepath.Join(t.TempDir(), "out")}
	p := start(t, input.flags("--state", m.state, "--out", m.out, "--sources", "2", "--epoch", "100ms", "--rate", "6000")...)
	p.until(func(s sheaf.Status, _ uint64) bool { return s.Epoch > 5 })
	input.end(t)
	p.end().want(t, 0)
	return m
}

// The export of any retained epoch holds the states of a plain program for the rows that the epoch holds.
func TestExportIsTheStateOfAnEpoch(t *testing.T) {
	slowtest.Costly(t)
	t.Parallel()
	m := makeState(t)
	expected := newPlain(t, m.input, 2).endless()
	l, newest := openLedger(t, m.state)
	var all []*ledger.Record
	for rec, err := range l.Records(t.Context(), newest) {
		if err != nil {
			t.Fatal(err)
		}
		if rec.Epoch > 0 && (len(all) == 0 || all[0].Epoch != rec.Epoch) {
			all = append([]*ledger.Record{rec}, all...)
		}
	}
	if len(all) < 3 {
		t.Fatalf("got %d epochs, want some", len(all))
	}
	for _, rec := range all {
		if err := expected.advance(cutsOf(rec)); err != nil {
			t.Fatal(err)
		}
		wantExport(t, expected.states, "--state", m.state, "--epoch", fmt.Sprint(rec.Epoch))
	}
	wantExport(t, expected.states, "--state", m.state)
	call("export", "--state", m.state, "--epoch", "1000000").want(t, 1,
		"epoch 1000000 is neither retained nor kept by a savepoint", fmt.Sprint(newest.Epoch))
}

// cutsOf returns the number of rows of each source that a record has sealed.
func cutsOf(rec *ledger.Record) map[string]uint64 {
	cuts := map[string]uint64{}
	for _, c := range rec.Cuts {
		cuts[c.Source] = c.At
	}
	return cuts
}

// I10: an error names every damaged object, and a run on such a state does not start anew.
func TestDamageIsNamed(t *testing.T) {
	slowtest.Costly(t)
	t.Parallel()
	m := makeState(t)
	call("verify", "--state", m.state).want(t, 0)
	_, newest := openLedger(t, m.state)
	record := func(seq uint64) string { return fmt.Sprintf("ledger/%020d", seq) }
	for _, c := range []struct {
		object string
		runs   bool // an older record, or a segment that only older records name
	}{
		{newest.Segments[0].Object(), false}, {record(newest.Seq), false}, {record(newest.Seq - 2), true}, {record(0), true},
	} {
		for name, damage := range damages() {
			deletedNewest := name == "deleted" && c.object == record(newest.Seq) // verify follows the hint
			state := filepath.Join(t.TempDir(), "state")
			if err := os.CopyFS(state, os.DirFS(m.state)); err != nil {
				t.Fatal(err)
			}
			if err := damage(filepath.Join(state, filepath.FromSlash(c.object))); err != nil {
				t.Fatal(err)
			}
			t.Logf("%s %s", c.object, name)
			call("verify", "--state", state).want(t, 1, c.object)
			spared := name == "truncated" && c.object == record(newest.Segments[0].Host) // a record carries its segments at its beginning
			if !c.runs && !deletedNewest && !spared {
				got := call("run", "--state", state, "--input", m.input, "--sources", "2").want(t, 1, c.object)
				if got.out != "" {
					t.Errorf("run on %s %s: got a result, %q", c.object, name, got.out)
				}
			}
		}
	}
}

// damages returns the ways to damage a file.
func damages() map[string]func(path string) error {
	return map[string]func(string) error{
		"deleted": os.Remove,
		"truncated": func(path string) error {
			info, err := os.Stat(path)
			if err != nil {
				return err
			}
			return os.Truncate(path, info.Size()-1)
		},
		"bits-flipped": func(path string) error {
			data, err := os.ReadFile(path)
			if err != nil {
				return err
			}
			for i := range data { // of a segment, only some parts are still needed
				data[i] ^= 1
			}
			return os.WriteFile(path, data, 0o666)
		},
	}
}

// TestRemovedStateIsWrittenAgain: somebody removes the directory of the state during a run. A run that ends well leaves the
// whole state.
func TestRemovedStateIsWrittenAgain(t *testing.T) {
	slowtest.Costly(t)
	t.Parallel()
	input, state := newEndless(t, inputOf(t, 20_000)), filepath.Join(t.TempDir(), "state")
	p := start(t, input.flags("--state", state, "--sources", "2", "--epoch", "50ms", "--rate", "10000")...)
	for some := []string(nil); len(some) < 6; p.runFor(time.Millisecond) { // some of these seal epochs
		some, _ = filepath.Glob(filepath.Join(state, "ledger", "0*"))
	}
	err := os.RemoveAll(state)
	for try := 0; err != nil && try < 1000; try++ { // the run writes meanwhile
		err = os.RemoveAll(state)
	}
	if err != nil {
		t.Fatal(err)
	}
	passes := input.end(t)
	p.end().want(t, 0)
	call("verify", "--state", state).want(t, 0)
	wantExport(t, newPlain(t, input.path, 2).times(passes).finish(t).states, "--state", state)
}
