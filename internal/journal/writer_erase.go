package journal

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"time"

	"github.com/sheaf-go/sheaf/internal/base/backoff"
	"github.com/sheaf-go/sheaf/internal/erase"
)

var (
	errUnwritten  = errors.New("its disk is slow, or has failed: fix that, and start the program again")
	errUnreplaced = errors.New("no epoch has replaced its notes: the other problems say why")
)

// Erase returns once the files hold none of the notes so far. It waits for the epochs that replace them.
func (w *Writer) Erase(ctx context.Context) error {
	if !w.Synced(ctx) {
		return errUnwritten
	}
	ctx, cancel := context.WithTimeout(ctx, erase.Patience)
	defer cancel()
	w.io <- struct{}{}
	last := w.files.Newest()
	<-w.io

	for pauses := (backoff.Backoff{First: 10 * time.Millisecond, Most: maxAge}); ; {
		done, err := w.eraseThrough(last)
		switch {
		case err != nil: // the next frame fails too, and Run then says so
			return fmt.Errorf("%w: %w", err, errUnwritten)
		case done:
			return nil
		case pauses.Wait(ctx) != nil:
			return errUnreplaced
		}
	}
}

// eraseThrough clears the frames up to a number, and reports false if some are still needed.
func (w *Writer) eraseThrough(last uint64) (bool, error) {
	w.io <- struct{}{}
	defer func() { <-w.io }()
	for w.files.Needs(last) {
		w.mu.Lock()
		rec, replaced := w.rec, len(w.older) == 0
		w.mu.Unlock()
		if !replaced {
			return false, nil
		}
		turned, err := w.files.Pass(rec)
		if err != nil {
			return false, err
		}
		w.mu.Lock()
		if turned {
			w.older = maps.Clone(w.pending)
		}
		w.size.Store(w.files.Size() + int64(len(w.next)))
		w.mu.Unlock()
	}
	return true, w.files.Clear()
}
