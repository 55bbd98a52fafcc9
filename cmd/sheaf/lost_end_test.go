//go:build slow

package main_test

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/internal/engine/storehook"
	"github.com/sheaf-go/sheaf/internal/ledger"
)

// TestLostEndIsToldAndGivenUpOnPurpose: after a crash the newest records are gone, but the segments of their epochs are
// there. Without a word, the store would open some epochs back.
func TestLostEndIsToldAndGivenUpOnPurpose(t *testing.T) {
	t.Parallel()
	dir := makeStateIn(storehook.WithSegmentsApart(t.Context()), t, counter[string](), "ann", "ann", "ann", "ann", "ann", "ann")
	lost := loseAfter(t, dir, 3)
	config := sheaf.Config{State: backend.Local(dir)}
	_, err := sheaf.Open(t.Context(), config, counter[string]())
	var end *backend.LostEndError
	if !errors.As(err, &end) || end.Left != 3 {
		t.Fatalf("open without the records after epoch 3: got %v, want a LostEndError that says so", err)
	}
	for _, writes := range [][]string{{"pin", "--name", "p"}, {"gc"}, {"set-time-back", "--to", "2020-01-01T00:00:00Z"}} {
		call(t, append(writes, "--state", dir)...).want(t, 1, "sheaf adopt") // it would hide the loss
	}
	call(t, "export", "--state", dir).want(t, 0, "warning", "epoch 3")
	call(t, "verify", "--state", dir).want(t, 1, "sheaf adopt", "epoch 3")
	call(t, "adopt", "--state", dir, "--cluster", "sheaf").want(t, 0)
	in, err := sheaf.Open(t.Context(), config, counter[string]())
	if err != nil {
		t.Fatal(err)
	}
	if err := in.Flush(t.Context()); err != nil {
		t.Error(err)
	}
	p, err := in.Producer(t.Context(), "more")
	if err != nil {
		t.Fatal(err)
	}
	if _, err := p.Send(t.Context(), "bob"); err != nil {
		t.Error(err)
	}
	if err := in.Close(t.Context()); err != nil {
		t.Error(err)
	}
	if got := in.Status().Epoch; got <= lost {
		t.Errorf("the next epoch is %d, but %d was sealed before", got, lost)
	}
	call(t, "verify", "--state", dir).want(t, 0)
}

// TestRecordBehindAGapIsNotGivenUp: only one record is lost, one that every search from the beginning reads. The newest still has
// the whole state.
func TestRecordBehindAGapIsNotGivenUp(t *testing.T) {
	t.Parallel()
	dir := makeState(t, counter[string](), "ann", "ann", "ann", "ann", "ann", "ann", "ann", "ann", "ann")
	files, err := filepath.Glob(filepath.Join(dir, "ledger", "0*"))
	if err != nil || len(files) < 10 {
		t.Fatalf("got the records %v, %v", files, err)
	}
	if err := errors.Join(os.Remove(files[8]), os.Remove(filepath.Join(dir, "ledger", "head"))); err != nil {
		t.Fatal(err)
	}
	call(t, "verify", "--state", dir).want(t, 1, "sheaf adopt")
	call(t, "adopt", "--state", dir, "--cluster", "sheaf").want(t, 0)
	call(t, "verify", "--state", dir).want(t, 0)
	if got, want := exportOf(t, dir), `{"key":"ann","state":9}`+"\n"; got != want {
		t.Errorf("the adopted state: got %s, want %s", got, want)
	}
}

// loseAfter deletes the records after the one that sealed an epoch, and the hint. It returns the newest epoch.
func loseAfter(t *testing.T, dir string, epoch sheaf.Epoch) sheaf.Epoch {
	t.Helper()
	store, err := backend.Local(dir).OpenReader(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	defer store.Close()
	ledger, newest, err := ledger.OpenReader(t.Context(), store.Objects())
	if err != nil {
		t.Fatal(err)
	}
	left := newest
	for rec, err := range ledger.Records(t.Context(), newest) {
		if err != nil {
			t.Fatal(err)
		}
		if left = rec; rec.Epoch == epoch {
			break
		}
	}
	files, err := filepath.Glob(filepath.Join(dir, "ledger", "0*"))
	if err != nil || len(files) != int(newest.Seq)+1 {
		t.Fatalf("got the records %v, %v, want %d", files, err, newest.Seq+1)
	}
	for _, file := range append(files[left.Seq+1:], filepath.Join(dir, "ledger", "head")) {
		if err := os.Remove(file); err != nil {
			t.Fatal(err)
		}
	}
	return newest.Epoch
}
