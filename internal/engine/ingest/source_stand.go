package ingest

import (
	"errors"
	"fmt"
	"time"

	"github.com/sheaf-go/sheaf/actors/api"
	"github.com/sheaf-go/sheaf/internal/base/errkind"
	"github.com/sheaf-go/sheaf/internal/engine/local"
	"github.com/sheaf-go/sheaf/internal/engine/wire"
)

// Where failed work cannot be kept, its source stands (I33): before a record that has no key, at an error of its
// reader that only a person can end, or when too much of its work waits. It stays attached, and goes on by itself
// once that has changed. But a job must not hang, so the channel of the source is closed on each member, and Flush
// and Close return an error.

// standRetry is the time between two tries of the record.
const standRetry = time.Second

// stand says why a source cannot go on without a fix.
type stand struct {
	before uint64 // position of the first record that it has not taken
	why    error
}

// standBefore stops the source before a record, and reads that again later.
func (s *source) standBefore(position uint64, why error) {
	const text = "it has stopped before the record at position %d " +
		"(fix the record or the program, pass it with sheaf skip-event, or set App.RejectTo), which was rejected: %w"
	s.standAt(position, fmt.Errorf(text, position, why))
}

// standAt stops the source before a position, and opens it there again later.
func (s *source) standAt(position uint64, why error) {
	s.stands.Store(&stand{before: position, why: why})
	s.reopenLater(why)
	s.retryAt = s.dealer.now.Add(standRetry)
	s.tellStand()
}

// standForRoom stops a source that has filled the room for waiting work.
func (s *source) standForRoom() {
	if s.stands.Load() == nil {
		s.stands.Store(&stand{before: s.stream.At() + 1, why: local.ErrTooMuchWaits})
		s.fail(local.ErrTooMuchWaits)
		s.tellStand()
	}
}

// tellStand ends the wait for a source that stands, once reads see all that comes before.
func (s *source) tellStand() {
	x := s.stands.Load()
	switch {
	case x == nil || s.stream == nil:
	case errors.Is(x.why, local.ErrTooMuchWaits) && s.dealer.fullQueues.Holding(s.Source) != local.WaitingWork:
		s.fine()
	case s.stream.Sealed() < s.stream.High():
		s.dealer.hurry()
	default:
		s.closeDone()
		s.dealer.peers.TellPeers(wire.Stands{Source: s.Source, Before: x.before, Reason: clipReason(x.why)})
	}
}

// closeDone may be called from any goroutine, and more than once.
func (s *source) closeDone() {
	if !s.isDone.Swap(true) {
		close(s.done)
	}
}

// HeardStand follows the word of another member that a source stands which that reads.
func (ss *Sources) HeardStand(m wire.Stands) {
	ss.mu.Lock()
	s := ss.byName[m.Source]
	ss.mu.Unlock()
	if s != nil && s.pushed == nil && !s.reads.Load() {
		s.stands.Store(&stand{before: m.Before, why: errors.New(string(m.Reason))})
		s.closeDone()
	}
}

// Standing returns a [*api.RejectedError] for each source that stands; nil if none does.
func (ss *Sources) Standing() error {
	var all []error
	for _, s := range ss.all() {
		x := s.stands.Load()
		if x == nil || s.sealed.Load() >= x.before { // the member that reads it may have got further
			continue
		}
		why := errkind.Unfinished{Err: x.why}
		all = append(all, &api.RejectedError{Origin: s.Source, Count: 1, Position: x.before, Err: why})
	}
	return errors.Join(all...)
}
