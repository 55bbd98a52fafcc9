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
func (s *Writer) Erase(ctx context.Context) error {
	if !s.Synced(ctx) {
		return errUnwritten
	}
	ctx, cancel := context.WithTimeout(ctx, erase.Patience)
	defer cancel()
	s.io <- struct{}{}
	last := s.files.Newest()
	<-s.io

	for pauses := (backoff.Backoff{First: 10 * time.Millisecond, Most: maxAge}); ; {
		done, err := s.eraseThrough(last)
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
func (s *Writer) eraseThrough(last uint64) (bool, error) {
	s.io <- struct{}{}
	defer func() { <-s.io }()
	for s.files.Needs(last) {
		s.mu.Lock()
		rec, replaced := s.rec, len(s.older) == 0
		s.mu.Unlock()
		if !replaced {
			return false, nil
		}
		turned, err := s.files.Pass(rec)
		if err != nil {
			return false, err
		}
		s.mu.Lock()
		if turned {
			s.older = maps.Clone(s.pending)
		}
		s.size.Store(s.files.Size() + int64(len(s.next)))
		s.mu.Unlock()
	}
	return true, s.files.Clear()
}
