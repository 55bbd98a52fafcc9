//go:build slow

package stores_test

import (
	"context"
	"path/filepath"
	"sync/atomic"
	"testing"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/internal/engine/storehook"
)

// disaster says what is left of a program that had a continuous backup.
type disaster string

const (
	crash      disaster = "crash"       // the store, which adds to that backup
	lostDisk   disaster = "lost disk"   // only that backup, which the start restores
	lostBackup disaster = "lost backup" // only a one-off backup from after the crash
)

const oneOffFolder = "one-off"

// continuedConfig returns the configuration of a script's store in dir, with a continuous backup.
func (s setting) continuedConfig(t *testing.T, dir string) sheaf.Config {
	c := s.config(t, filepath.Join(dir, "store"))
	c.State.Backup = filepath.Join(dir, "backups")
	return c
}

// crashable returns a context in which a store takes no further record once crashed is set.
func crashable(ctx context.Context) (_ context.Context, crashed *atomic.Bool) {
	crashed = new(atomic.Bool)
	return storehook.With(withRoomFor(ctx, -1), func(o backend.Objects) backend.Objects {
		return crashing{o, crashed}
	}), crashed
}

// backUpOnce makes the one-off backup of a crashed store. With a journal, it checks that the store refuses that.
func (s setting) backUpOnce(t *testing.T, dir string) {
	if s.hasJournal() {
		wantUnsealedAnswers(t, dir)
		return
	}
	store := backend.Local(filepath.Join(dir, "store"))
	_, err := sheaf.Backup(t.Context(), store, backend.Local(filepath.Join(dir, oneOffFolder)), sheaf.BackupOptions{})
	must(t, err)
}

// afterEachDisaster runs a subtest at the time of the restart for each, with a store of its own.
func (s setting) afterEachDisaster(t *testing.T, dir string, finish func(*testing.T, disaster, sheaf.Config)) {
	for _, d := range []disaster{crash, lostDisk, lostBackup} {
		if d == lostBackup && s.hasJournal() {
			continue
		}
		atRestart(t, string(d), func(t *testing.T) {
			c := s.configAfter(t, d, dir)
			finish(t, d, c)
			verifiedStore(t, c.State.Path)
		})
	}
}

func (s setting) configAfter(t *testing.T, d disaster, dir string) sheaf.Config {
	c := inMemory.config(t, t.TempDir())
	switch d {
	case crash:
		c = s.config(t, fromCrash.copy(t, dir))
		c.State.Backup = copyOfLocation(t, dir)
	case lostDisk:
		c.State.Backup = copyOfLocation(t, dir)
		c.State.RestoreIfEmpty = true
	case lostBackup:
		_, err := sheaf.Restore(t.Context(), backend.Local(filepath.Join(dir, oneOffFolder)), c.State, 0)
		must(t, err)
	}
	return c
}
