//go:build slow

package main_test

import (
	"bytes"
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/backend/backendtest"
	"github.com/sheaf-go/sheaf/internal/engine/storehook"
)

type counting = sheaf.Instance[string, string, int64]

// openWithJournal opens a counter that answers with its count.
func openWithJournal(ctx context.Context, dir string) (*counting, error) {
	cfg, app := sheaf.Config{State: backend.Local(dir), Epoch: time.Hour}, counter[string]()
	cfg.State.Journal = true
	app.Update = func(t *sheaf.Turn, n *int64, _ string) error { *n++; sheaf.Answer(t, *n); return nil }
	return sheaf.Open(ctx, cfg, app)
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// running opens a state. The end of the test, or crash, ends the instance as a crash does.
func running(ctx context.Context, t *testing.T, dir string) (ask func(keys ...string), crash func()) {
	t.Helper()
	in, err := openWithJournal(ctx, dir)
	must(t, err)
	crash = func() {
		ended, cancel := context.WithCancel(ctx)
		cancel()
		_ = in.Close(ended)
	}
	t.Cleanup(crash)
	p, err := in.Producer(ctx, "test")
	must(t, err)
	return func(keys ...string) {
		for _, key := range keys {
			_, err := sheaf.Ask[int64](ctx, p, key)
			must(t, err)
		}
	}, crash
}

// answered opens a state until the end of the test, and asks for some keys.
func answered(t *testing.T, dir string, keys ...string) {
	t.Helper()
	ask, _ := running(t.Context(), t, dir)
	ask(keys...)
}

// crashedState returns a state in which ann has the count 1 in an epoch, and three notes follow.
func crashedState(t *testing.T) string {
	t.Helper()
	dir := makeState(t, counter[string](), "ann")
	var store *backendtest.Faults
	ctx := storehook.With(t.Context(), func(own backend.Objects) backend.Objects {
		store = backendtest.NewFaults(own, 1)
		return store
	})
	ask, crash := running(ctx, t, dir)
	// No epoch replaces the notes, however slow the disk is.
	store.Add(backendtest.Rule{Op: backendtest.Create, Err: backend.ErrUnknown})
	ask("ann", "first mark", "ann")
	crash()
	says(t, "inspect --state "+dir, "has 3 entries")
	return dir
}

func TestCommandsBesideAJournalSeeEveryAnswer(t *testing.T) {
	t.Parallel()
	state, dir := makeState(t, counter[string](), "ann"), t.TempDir()
	answered(t, state, "ann", "ann")
	says(t, "backup --state "+state+" --to "+dir+"/backups")
	says(t, "restore --from "+dir+"/backups --state "+dir+"/restored")
	says(t, "get ann --state "+dir+"/restored", `"state":3`)
	says(t, "verify --state "+state)
	call(t, "drop-journal", "--state", state).want(t, 1)
}

func TestCommandsOnACrashedStoreKeepItsAnswers(t *testing.T) {
	t.Parallel()
	state, dir := crashedState(t), t.TempDir()
	for _, line := range []string{"backup --to " + dir + "/b", "fork --to " + dir + "/f", "export", "get ann", "pin --name p", "rescale --vnodes 7"} {
		call(t, append(strings.Fields(line), "--state", state)...).want(t, 1,
			"write-ahead log", "start the program once")
	}
	says(t, "get ann --epoch 1 --state "+state, `"state":1`)
	says(t, "verify --state "+state)
	says(t, "gc --state "+state)
	says(t, "drop-journal --dry-run --state "+state, "3 entries")

	back := t.TempDir()
	must(t, os.CopyFS(back, os.DirFS(state)))
	call(t, "rollback", "--epoch", "1", "--state", back).want(t, 0, "dropped the write-ahead log", "3 entries")
	says(t, "get ann --state "+back, `"state":1`)

	answered(t, state)
	says(t, "get ann --state "+state, `"state":3`)
}

func TestNoCommandRefusesACrashedStoreWhoseNotesAreReplaced(t *testing.T) {
	t.Parallel()
	state, dir := crashedState(t), t.TempDir()
	var store *backendtest.Faults
	in, err := openWithJournal(storehook.With(t.Context(), func(own backend.Objects) backend.Objects {
		store = backendtest.NewFaults(own, 1)
		return store
	}), state)
	must(t, err)
	p, err := in.Producer(t.Context(), "test")
	must(t, err)
	_, err = sheaf.Ask[int64](t.Context(), p, "bob")
	must(t, err)
	must(t, in.Flush(t.Context()))
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	store.Crash() // or Close would end a journal that has no notes
	_ = in.Close(ended)
	says(t, "inspect --state "+state, "has 0 entries")

	lines := []string{
		"backup --to " + dir + "/b", "fork --to " + dir + "/f", "export", "pin --name p", "rescale --vnodes 7",
	}
	for _, line := range lines {
		says(t, line+" --state "+state)
	}
	says(t, "get ann --state "+state, `"state":3`)
}

func TestJournalWithoutALedgerIsNoEmptyStore(t *testing.T) {
	t.Parallel()
	state, away := crashedState(t), filepath.Join(t.TempDir(), "ledger")
	must(t, os.Rename(state+"/ledger", away))
	if _, err := openWithJournal(t.Context(), state); !errors.As(err, new(*backend.MissingError)) {
		t.Fatalf("got %v, want the ledger missing", err)
	}
	must(t, errors.Join(os.RemoveAll(state+"/ledger"), os.Rename(away, state+"/ledger")))
	answered(t, state)
	says(t, "get ann --state "+state, `"state":3`)
}

func TestDamageOfAJournalIsNamed(t *testing.T) {
	t.Parallel()
	whole, other := crashedState(t), crashedState(t)
	rewrite := func(change func(b []byte) []byte) func(string) error {
		return func(dir string) error {
			b, err := os.ReadFile(dir + "/journal/0")
			return errors.Join(err, os.WriteFile(dir+"/journal/0", change(b), 0o600))
		}
	}
	for name, c := range map[string]struct {
		damage  func(dir string) error
		missing bool
	}{
		"no folder":      {func(dir string) error { return os.RemoveAll(dir + "/journal") }, true},
		"no second file": {func(dir string) error { return os.Remove(dir + "/journal/1") }, true},
		"empty file":     {damage: rewrite(func([]byte) []byte { return nil })},
		"short file":     {damage: rewrite(func(b []byte) []byte { return b[:4096+100] })},
		"no frames":      {damage: rewrite(func(b []byte) []byte { clear(b[4096:]); return b })},
		"changed frame":  {damage: rewrite(func(b []byte) []byte { return bytes.Replace(b, []byte("first mark"), []byte("first mask"), 1) })},
		"another store's": {damage: func(dir string) error {
			return errors.Join(os.RemoveAll(dir+"/journal"), os.CopyFS(dir+"/journal", os.DirFS(other+"/journal")))
		}},
	} {
		t.Run(name, func(t *testing.T) {
			dir := filepath.Join(t.TempDir(), "state")
			must(t, os.CopyFS(dir, os.DirFS(whole)))
			must(t, c.damage(dir))
			_, err := openWithJournal(t.Context(), dir)
			_, missing := errors.AsType[*backend.MissingError](err)
			if _, corrupt := errors.AsType[*backend.CorruptError](err); missing != c.missing || corrupt == c.missing {
				t.Fatalf("got %v, want damage; missing: %v", err, c.missing)
			}
			call(t, "verify", "--state", dir).want(t, 1, "journal/", "drop-journal")
			call(t, "export", "--state", dir).want(t, 1, "journal/")
			says(t, "drop-journal --state "+dir, "kept epoch 1")
			answered(t, dir, "ann")
			says(t, "get ann --state "+dir, `"state":2`)
		})
	}
}

func TestURLOverridesTheConfigOfADisk(t *testing.T) {
	t.Parallel()
	state, config := makeState(t, counter[string](), "ann"), filepath.Join(t.TempDir(), "app.toml")
	text := "[state]\nbackend = \"local\"\npath = \"elsewhere\"\njournal = true\n"
	must(t, os.WriteFile(config, []byte(text), 0o600))
	says(t, "get ann --config "+config+" --state file://"+filepath.ToSlash(state), `"state":1`)
}
