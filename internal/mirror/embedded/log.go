package embedded

import (
	"context"
	"errors"
	"os"
	"time"

	"github.com/sheaf-go/sheaf/internal/base/backoff"
	"github.com/sheaf-go/sheaf/internal/mirror"
)

// This file empties SQLite's log. SQLite itself begins it anew only if no query runs during a commit. So on a busy
// route the log would grow until the disk is full, which is often that of the store.

const (
	longLog = 64 << 20

	// The writer waits so long for the queries that need the log. Those that begin meanwhile do not need it.
	logPatience = 5 * time.Second
	logPause    = 5 * time.Millisecond
)

// TrimLog tries again only when the log has doubled, so that one long query delays few passes.
func (e *engine) TrimLog(ctx context.Context) {
	info, err := os.Stat(e.file.Path() + "-wal")
	if err != nil || info.Size() < longLog {
		e.stuckLog = 0
		return
	}
	if info.Size() >= 2*e.stuckLog && e.EmptyLog(ctx) != nil { // the next pass reports a disk that fails
		e.stuckLog = info.Size()
	}
}

func (e *engine) EmptyLog(ctx context.Context) (err error) {
	c, err := e.Writer().Conn(ctx)
	if err != nil {
		return err
	}
	defer c.Close()

	// SQLite would wait for the lock of an old query, which new ones then share and pass on.
	if _, err := c.ExecContext(ctx, "PRAGMA busy_timeout(0)"); err != nil {
		return err
	}
	defer func() {
		_, failure := c.ExecContext(context.WithoutCancel(ctx), "PRAGMA "+writerWaits)
		err = errors.Join(err, failure)
	}()

	for began := time.Now(); time.Since(began) < logPatience; {
		var isBusy bool
		var pages, moved int
		err := c.QueryRowContext(ctx, "PRAGMA wal_checkpoint(TRUNCATE)").Scan(&isBusy, &pages, &moved)
		if err != nil || !isBusy {
			return err
		}
		if err := backoff.Pause(ctx, logPause); err != nil {
			return err
		}
	}
	return mirror.ErrStillRead
}
