//go:build slow

package stores_test

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/internal/engine/storehook"
	"github.com/sheaf-go/sheaf/internal/tables/cold"
)

// setting says how a program keeps its states.
type setting string

const (
	inMemory    setting = "memory"
	withTables  setting = "tables"  // state.memory
	withJournal setting = "journal" // state.journal
	onDisk      setting = "disk"    // backend.Disk
)

func (s setting) hasJournal() bool { return s == withJournal || s == onDisk }

func (s setting) config(t *testing.T, store string) sheaf.Config {
	c := smallStore(store)
	c.Retain = 2
	c.State.Journal = s == withJournal
	c.State.FastReplies = s == onDisk
	if s == withTables {
		c.State.Memory = 16 << 20
		c.State.CacheDir = t.TempDir()
	}
	return c
}

// withRoomFor returns a context in which a vnode with tables holds only some keys in memory. Without
// it, so small a state would never be written as tables.
func withRoomFor(ctx context.Context, keys int) context.Context {
	return storehook.WithTables(ctx, storehook.Tables{Tuning: cold.Tuning{Keys: keys}})
}

// The scripts of entities and meters crash within their first minute. All other times count from
// the beginning of the script, too.
const (
	restart = 10 * time.Minute
	dueSoon = 5 * time.Minute  // while no program runs
	dueLate = 20 * time.Minute // after the restart
)

// sinceBegin returns the age of the bubble, which is also that of the script.
func sinceBegin() time.Duration {
	return time.Since(time.Date(2000, time.January, 1, 0, 0, 0, 0, time.UTC))
}

func passUntil(age time.Duration) { pass(age - sinceBegin()) }

// origin says from which files a program continues.
type origin string

const (
	fromCrash  origin = "crash"
	fromBackup origin = "backup"
)

// resume runs a subtest in a bubble, at the time of the restart. It gets a store of its own.
func (o origin) resume(t *testing.T, name, dir string, run func(t *testing.T, store string)) {
	t.Run(string(o)+"-"+name, func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			passUntil(restart)
			store := o.copy(t, dir)
			run(t, store)
			verifiedStore(t, store)
		})
	})
}

// copy returns a new store with what a script has left in dir.
func (o origin) copy(t *testing.T, dir string) string {
	t.Helper()
	store := t.TempDir()
	if o == fromBackup {
		backups := backend.Local(filepath.Join(dir, "backups"))
		_, err := sheaf.Restore(t.Context(), backups, backend.Local(store), 0)
		must(t, err)
		return store
	}
	must(t, os.CopyFS(store, os.DirFS(filepath.Join(dir, "store"))))
	return store
}

func backUp(t *testing.T, dir string) {
	t.Helper()
	store := backend.Local(filepath.Join(dir, "store"))
	backups := backend.Local(filepath.Join(dir, "backups"))
	_, err := sheaf.Backup(t.Context(), store, backups, sheaf.BackupOptions{})
	must(t, err)
}

// wantUnsealedAnswers checks that a crashed store has answers that no epoch has: a backup refuses it.
func wantUnsealedAnswers(t *testing.T, dir string) {
	t.Helper()
	store := backend.Local(fromCrash.copy(t, dir))
	_, err := sheaf.Backup(t.Context(), store, backend.Local(t.TempDir()), sheaf.BackupOptions{})
	if !errors.Is(err, backend.ErrJournal) {
		t.Fatalf("a backup of the crashed store: got %v, want %v", err, backend.ErrJournal)
	}
}

// wantTables checks that an instance has found tables in its store.
func wantTables[E, S any](t *testing.T, in *sheaf.Instance[string, E, S]) {
	t.Helper()
	scanned(t, in)
	status := in.Status()
	if status.Tables.Reads == 0 {
		t.Fatalf("a scan has read no table: %+v", status.Tables)
	}
}
