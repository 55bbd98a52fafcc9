package ingest

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"slices"
	"time"

	"github.com/sheaf-go/sheaf/actors/api"
	"github.com/sheaf-go/sheaf/internal/local"
	"github.com/sheaf-go/sheaf/internal/wire"
	"github.com/sheaf-go/sheaf/vnode"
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
	if at := s.from.trail.skipped(a.at, next.positions); at != 0 {
		s.reopenLater(&api.ChangedLogError{Position: at})
		return true
	}
	if a.used.Load() == 0 || s.stalled {
		s.stalled = false
		s.process.Problems().Fine(reopenSource + s.name)
	}
	s.silence.Store(nil)
	if i := firstOf(s.view.Skips[s.name], next.positions); i == 0 {
		a.at = next.positions[0]
		s.skip(a.at, next.events[0], api.ErrSkipped)
		a.giveBack(1)
		return true
	} else if i > 0 {
		next.events, next.positions = next.events[:i], next.positions[:i]
	}
	s.chunk, s.taking, s.took = next, len(next.events), time.Now()
	s.buffered += next.payload
	return true
}

// firstOf returns the index of the first position that is one of some; -1 if there is none. Both ascend.
func firstOf(some, positions []uint64) int {
	for _, at := range some {
		if i, found := slices.BinarySearch(positions, at); found {
			return i
		}
	}
	return -1
}

// skip passes over the next event, which no function of the app gets but the dead-letter hook.
func (s *source[K, E]) skip(at uint64, e E, why error) {
	if at > s.skipped {
		s.skipped = at
		s.deadLetters.Rejected(vnode.Rejected[E]{Origin: s.name, Position: at, Event: e, Err: why})
		s.coordinator.Tell(wire.Want{})
	}
	s.rules.Advance(at)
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

// judgeQuiet notes that the reader only waits for events, and after a while ends the problem of the one before. If these events were read
// before, the wait is the problem.
func (s *source[K, E]) judgeQuiet() {
	a := s.ahead
	if a == nil || len(s.chunk.events) > 0 || a.opened.Load() == nil {
		return
	}
	since := *a.opened.Load()
	if s.took.After(since) {
		since = s.took
	}
	trusted, failed := time.Since(since) >= quietFor, s.retryAt.After(s.took) && a.used.Load() == 0
	if (trusted || !failed) && s.rules.At() >= max(s.from.trail.last(), s.reached) && s.silence.Load() == nil {
		s.silence.Store(&silence{s.rules.At(), since})
	}
	if !trusted || s.pushed != nil {
		return
	}
	if s.stalled = s.from.trail.last() > s.rules.At(); s.stalled {
		s.process.Problems().Failed(reopenSource+s.name,
			fmt.Errorf("its reader waits at %d, so it is slow, or %w", s.rules.At(), &api.ChangedLogError{Position: s.from.trail.last()}))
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
	s.silence.Store(nil)
}

// ending handles the end of the source, or of a broken reader, once all events before it were distributed. It reports whether that
// changed anything.
func (s *source[K, E]) ending() bool {
	err := s.ahead.err
	if trimmed, is := errors.AsType[*api.TrimmedError](err); is {
		s.from.trail.forget(cmp.Or(trimmed.First, math.MaxUint64) - 1) // the loss is named, and the source may go on behind it
	}
	switch next, read := s.rules.At()+1, max(s.rules.High(), s.from.trail.last()); {
	case err != io.EOF && slices.Contains(s.view.Skips[s.name], next):
		s.hangUp()
		s.skip(next, *new(E), fmt.Errorf("%w, and it could not be read: %w", api.ErrSkipped, err))
	case !errors.Is(err, io.EOF):
		s.reopenLater(err)
	case err != io.EOF: // such as the error of a dropped connection
		s.reopenLater(fmt.Errorf("%w (only io.EOF itself, from Read, ends a source)", err))
	case next <= read:
		s.reopenLater(fmt.Errorf("it ends at %d, but was read to %d before: %w", s.rules.At(), read, &api.ChangedLogError{Position: read}))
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
	s.process.Problems().ExpectRepair()
	s.hangUp()
	s.retryAt = time.Now().Add(local.RepeatAfter / 2)
}

// debtFor is how long epochs wait for a reader that gets no further, while some vnodes have events of its source and others lack them.
const debtFor = 10 * time.Second

// debt notes since when a source can name no cut for that reason. If it is overdue, the vnodes take back these events instead (I15).
type debt struct {
	since   time.Time // zero if there is none
	at      uint64    // position of the reader since then
	overdue bool
}

func (d *debt) note(owes bool, at uint64) {
	switch {
	case !owes:
		*d = debt{}
	case d.since.IsZero() || at != d.at:
		*d = debt{since: time.Now(), at: at}
	default:
		d.overdue = time.Since(d.since) > debtFor
	}
}
