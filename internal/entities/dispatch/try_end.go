package dispatch

import (
	"errors"
	"time"

	"github.com/sheaf-go/sheaf/internal/base/errkind"
	"github.com/sheaf-go/sheaf/internal/entities/pending"
	"github.com/sheaf-go/sheaf/internal/entities/workers"
	"github.com/sheaf-go/sheaf/internal/inside"
)

// This file decides what becomes of a call whose try has ended. The methods of the scheduler need its
// lock, except finish.

// verdict is what the error of a try says.
type verdict struct {
	failure *errkind.Error // nil after a success
	pause   time.Duration  // the least before the next try
	isFinal bool           // the function wants no further try
}

// classify reads the error of a try.
func (s *environment) classify(err error) (v verdict) {
	if err == nil {
		return v
	}
	defer func() { _ = recover() }() // then it is an ordinary failure
	v.failure = pending.Portable(err, s.errors)
	named, _ := errors.AsType[PauseError](err)
	_, v.isFinal = errors.AsType[FinalError](err)
	_, insisted := errors.AsType[inside.Insisted](err)
	v.pause = min(named.Pause, longestNamedPause)
	v.isFinal = v.isFinal && !insisted
	return v
}

// finish takes the end of a try.
func (s *scheduler) finish(x *try, result []byte, err error) {
	v := s.env.classify(err) // before the lock: the methods of an error are the program's
	s.mu.Lock()
	defer s.mu.Unlock()

	// Free what the try has held.
	c := x.call
	delete(s.tries, c)
	if x.seat != nil {
		v.pause = max(v.pause, s.leaveSeat(x))
	}
	s.release(x)
	s.countTry(x, err)

	if err != nil && isOverdue(c) {
		c.Stopped = true  // its entity is about to say so
		v.isFinal = false // the end of its context may be what has failed it
	}
	pauses := s.followTry(x, result, err, v)

	if x.end.Kind != workers.Returned { // or else its outcome goes first; see awaitStored
		s.reviseOverlap(c)
	}
	s.endIfStopped(c)
	s.pump(nil)
	if pauses {
		s.show(c) // only now, since a call that is stopped or given up is not tried again
	}
	if all := s.crowds[c.Key]; all != nil && x.leave != nil {
		s.flush(all) // the next suspect may end the process
	}
}

// countTry adds a try to the figures, if it has reached its function.
func (s *scheduler) countTry(x *try, err error) {
	if !x.reached {
		return
	}
	s.ended++
	if err != nil && (x.end.Kind != workers.Returned || x.end.Failure != nil) {
		s.failed++
	}
}

// followTry moves the call of a try on. It is then gone, is ready again, has its outcome, or pauses.
func (s *scheduler) followTry(x *try, result []byte, err error, v verdict) (pauses bool) {
	c := x.call
	switch {
	case x.end.Kind == workers.Returned:
		s.takeReturn(x)
	case v.isFinal && x.end.Final:
		s.failAfterOverlap(c, v.failure)
	case err == errNotPending: //nolint:errorlint // the try returns it itself
		s.queue.Finish(c)
		s.remove(c)
	case err == errRetracted: //nolint:errorlint // as above
		s.queue.Retract(c)
		s.recall(c, pending.ParseProgress(x.stored))
		if x.end.Kind == workers.Refused && x.seat.rules.IsLent() { // its version may never read the request
			s.putOff(c, s.now())
		}
	case err == errLater: //nolint:errorlint // as above
		s.queue.Retract(c)
		s.setAside(c, false)
	case err == errStopUnsealed: //nolint:errorlint // as above
		s.queue.Retract(c)
		s.queue.Postpone(c, s.now()+time.Second)
	case err == nil:
		s.deliverOutcome(x, s.env.headOfResult(s.name), result)
	case v.isFinal && s.ctx.Err() == nil: // otherwise the end of its context may be what has failed it
		s.deliverOutcome(x, pending.Head{Form: pending.Failure, Failure: v.failure}, nil)
	default:
		s.pauseAfter(x, v)
		return true
	}
	return false
}

// deliverOutcome ends the call of a try, and sends the outcome to its entity.
func (s *scheduler) deliverOutcome(x *try, head pending.Head, result []byte) {
	head.Progress = x.reporter.Encode()
	if s.queue.Finish(x.call) { // or else it was cancelled or given up meanwhile
		s.deliver(x.call, head, result)
	}
}

// pauseAfter lets the call of a failed try wait for its next one.
func (s *scheduler) pauseAfter(x *try, v verdict) {
	c := x.call
	if x.reporter.Reports > 0 || x.end.Reported {
		s.requests.drop(c.Key) // the entity would refuse a try that does not follow this draft
	}
	kept := s.failures.keep(v.failure, c.Failure, s.queue.Counts().Failing)
	s.queue.Fail(c, kept, v.pause, s.now())
	if x.end.Kind == workers.Lost {
		s.queue.Excuse(c)
	}
	s.reportFailure(c, v.pause)
}
