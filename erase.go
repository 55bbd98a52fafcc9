package sheaf

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/internal/erase"
	"github.com/sheaf-go/sheaf/internal/erase/eraser"
	"github.com/sheaf-go/sheaf/internal/journal"
)

// ErrEraseHeld says that a pin, a sink or a feed keeps [Instance.Erase] from finishing. The error
// that wraps it names each, and what to do.
var ErrEraseHeld = erase.ErrHeld

// Erase returns once no file of the store holds what was deleted, overwritten or delivered before
// the call, or had expired. It rewrites the whole state while the app runs, so call it once for many
// deletions. The setting State.EraseAfter does the same by the clock.
//
// Erase drops the older epochs that Retain, History and PinEvery keep, so no rollback can reach them.
// It drops no other pin, and no message that waits. If those hold it back for half a minute, the
// error wraps [ErrEraseHeld]. Erasing then continues in the background, as it does if ctx ends or
// the program restarts: Status.Erasure says how far it is. Any member may call Erase.
func (i *Instance[K, E, S]) Erase(ctx context.Context) error {
	if err := i.in.Erase(ctx); err != nil {
		return fmt.Errorf("erase: %w", err)
	}
	return nil
}

// readerTime is how long a reader in another process may need the epoch that it has found.
const readerTime = 5 * time.Second

// pinnedFor returns how far back the pins by schedule reach in a busy store.
func (c Config) pinnedFor() time.Duration {
	return min(c.PinEvery, longestTime) * time.Duration(cmp.Or(c.PinsKept, usualPinsKept))
}

// checkKept returns an error if a field keeps old epochs for longer than erasing allows.
func (c Config) checkKept(key string, value, keeps time.Duration) error {
	period := c.State.EraseAfter
	if period <= 0 || keeps <= period/3 {
		return nil
	}
	return &backend.ConfigError{
		Key: key, Value: value.String(),
		Problem: fmt.Sprintf("keeps deleted data for %v, over a third of state.erase_after (%v)", keeps, period),
		Remedy:  "keep less, or raise state.erase_after",
	}
}

// erasing returns the settings of the eraser, for a config with its defaults.
func (c Config) erasing() eraser.Config {
	return eraser.Config{
		Schedule:    eraser.Schedule{Period: c.State.EraseAfter, History: max(c.History, c.pinnedFor(), readerTime)},
		FeedHistory: c.FeedHistory > 0,
		Tidy:        func(ctx context.Context, newest *backend.Record) error { return tidyDisk(ctx, c.State, newest) },
	}
}

// tidyDisk removes what crashed processes have left in the directory of a store.
func tidyDisk(ctx context.Context, c backend.Config, newest *backend.Record) error {
	disk := journal.DiskOf(c)
	if disk == nil {
		return nil
	}
	if journal.IDOf(newest) == 0 {
		if err := journal.RemoveEnded(disk); err != nil {
			return err
		}
	}
	store, err := c.OpenBeside(ctx) // each opening removes the unfinished files of dead writers
	if err != nil {
		return err
	}
	return store.Close()
}
