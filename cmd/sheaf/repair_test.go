package main_test

import (
	"errors"
	"testing"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
)

func TestRepairsOfASourceAndOfTheTime(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	// count sends events to the end of a resumable producer.
	count := func(events ...string) error {
		in, err := sheaf.Open(t.Context(), sheaf.Config{State: backend.Local(dir)}, counter[string]())
		if err != nil {
			t.Fatal(err)
		}
		r, err := in.Resumable(t.Context(), "till")
		if err != nil {
			t.Fatal(err)
		}
		return errors.Join(r.SendBatch(t.Context(), 1, events), r.Finish(t.Context()), in.Close(t.Context()))
	}
	if err := count("ann"); err != nil {
		t.Fatal(err)
	}
	call(t, "skip-event", "--state", dir).want(t, 2, "--source", "--position")
	call(t, "skip-event", "--state", dir, "--source", "til", "--position", "2").want(t, 1, `"till"`)
	call(t, "skip-event", "--state", dir, "--source", "till", "--position", "1").want(t, 1, "sealed up to position 1")
	call(t, "forget-source", "--state", dir, "--source", "till", "--dry-run").want(t, 0)
	call(t, "reopen-source", "--state", dir, "--source", "till").want(t, 0)
	call(t, "skip-event", "--state", dir, "--source", "till", "--position", "2").want(t, 0)
	call(t, "skip-event", "--state", dir, "--source", "till", "--position", "3").want(t, 0)
	call(t, "skip-event", "--state", dir, "--source", "till", "--position", "3", "--cancel").want(t, 0)
	if err := count("ann", "bob", "ann"); !errors.Is(err, sheaf.ErrSkipped) {
		t.Errorf("got %v, want the skipped event", err)
	}
	call(t, "forget-source", "--state", dir, "--source", "till", "--json").want(t, 0)
	call(t, "set-time-back", "--state", dir, "--to", "yesterday").want(t, 2, "--to")
	call(t, "set-time-back", "--state", dir, "--to", "now").want(t, 1, "later time")
	call(t, "set-time-back", "--state", dir, "--to", "2020-01-01T00:00:00Z").want(t, 0)
	if err := count("ann"); err != nil {
		t.Error(err)
	}
	if got, want := exportOf(t, dir), `{"key":"ann","state":3}`+"\n"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
	call(t, "verify", "--state", dir).want(t, 0)
}
