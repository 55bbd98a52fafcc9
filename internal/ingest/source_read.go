package ingest

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"time"

	"github.com/sheaf-go/sheaf/actors/api"
	"github.com/sheaf-go/sheaf/internal/local"
)

// A reader may return one event at a time, and the source's goroutine would wake up for each. So fewer than manyEvents are left in the
// ring until gatherFor has passed since others were taken.
const (
	gatherFor  = time.Millisecond
	manyEvents = readLen / 2
)

// take takes the next events from the reader, if it has any that are not to wait for others.
func (s *source[K, E]) take() bool {
	a := s.ahead
	if a == nil || len(s.chunk.events) > 0 || a.at != s.rules.At() {
		return false
	}
	ended := a.ended.Load() // before the events are counted: then none follows
	switch waits := a.read.Load() - a.used.Load(); {
	case waits == 0:
		return ended && s.ending()
	case !ended && waits < manyEvents && time.Since(s.took) < gatherFor:
		return false
	}
	next := a.next()
	if at := s.trail.skipped(a.at, next.positions); at != 0 {
		s.reopenLater(&api.ChangedLogError{Position: at})
		return true
	}
	if a.used.Load() == 0 || s.stalled {
		s.stalled = false
		s.process.Problems().Fine(reopenSource + s.name)
	}
	s.chunk, s.taking, s.took = next, len(next.events), time.Now()
	s.buffered += next.payload
	return true
}

// news returns the channel that tells of enough events to go on, and whether few events are to wait for others.
func (s *source[K, E]) news() (enough <-chan struct{}, gather bool) {
	a := s.ahead
	if a == nil || len(s.chunk.events) > 0 {
		return nil, false
	}
	need := uint64(1)
	if gather = time.Since(s.took) < gatherFor; gather {
		need = manyEvents
	}
	a.enough.Store(a.used.Load() + need)
	return a.news, gather
}

// start starts a reader at the position that the rules name, unless one is there already or there is nothing to read.
func (s *source[K, E]) start(ctx context.Context) {
	over := s.rules.Ended() || s.stops()
	if time.Now().Before(s.retryAt) || (over && !s.rules.Replaying()) || (s.ahead != nil && s.ahead.at == s.rules.At()) {
		return
	}
	s.hangUp()
	var run func()
	s.ahead, run = newReadAhead(ctx, s.from, s.rules.At(), s.rules.Sealed())
	s.process.Spawn(run)
}

// stops reports whether a source reads no new events, since its instance closes. It must first read as far as any vnode is: no cut lies below.
func (s *source[K, E]) stops() bool { return s.stopping.Load() && s.rules.High() >= s.reached }

// quietFor is the time without an event or an error after which an open reader counts as waiting at the end of its log.
const quietFor = 5 * time.Second

// judgeQuiet ends the problem of a source whose new reader only waits for events. If these were read before, the wait is the problem.
func (s *source[K, E]) judgeQuiet() {
	a := s.ahead
	if a == nil || s.pushed != nil || len(s.chunk.events) > 0 || time.Since(s.took) < quietFor {
		return
	}
	if opened := a.opened.Load(); opened == nil || time.Since(*opened) < quietFor {
		return
	}
	if s.stalled = s.rules.Replaying(); s.stalled {
		s.process.Problems().Failed(reopenSource+s.name,
			fmt.Errorf("its reader waits at %d, so it is slow, or %w", s.rules.At(), &api.ChangedLogError{Position: s.rules.High()}))
		return
	}
	s.process.Problems().Fine(reopenSource + s.name)
}

func (s *source[K, E]) hangUp() {
	if s.ahead != nil {
		s.ahead.cancel()
		s.ahead = nil
	}
	s.chunk, s.hashes = chunk[E]{}, nil
}

// ending handles the end of the source, or of a broken reader, once all events before it were distributed. It reports whether that
// changed anything.
func (s *source[K, E]) ending() bool {
	err := s.ahead.err
	if trimmed, is := errors.AsType[*api.TrimmedError](err); is {
		s.trail.forget(cmp.Or(trimmed.First, math.MaxUint64) - 1) // the loss is named, and the source may go on behind it
	}
	switch {
	case !errors.Is(err, io.EOF):
		s.reopenLater(err)
	case err != io.EOF: // such as the error of a dropped connection
		s.reopenLater(fmt.Errorf("%w (only io.EOF itself, from Read, ends a source)", err))
	case s.rules.Replaying():
		s.reopenLater(fmt.Errorf("it ends at %d, but was read to %d before: %w", s.rules.At(), s.rules.High(), &api.ChangedLogError{Position: s.rules.High()}))
	case s.rules.Ended():
		return false
	default:
		s.process.Problems().Fine(reopenSource + s.name)
		s.rules.End()
		s.tellEnd()
	}
	return true
}

// reopenLater reports why the reader is given up.
func (s *source[K, E]) reopenLater(why error) {
	s.process.Problems().Failed(reopenSource+s.name, why)
	s.hangUp()
	s.retryAt = time.Now().Add(local.RepeatAfter / 2)
}
