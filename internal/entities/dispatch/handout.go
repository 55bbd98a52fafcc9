package dispatch

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/sheaf-go/sheaf/internal/base/errkind"
	"github.com/sheaf-go/sheaf/internal/entities/calls"
	"github.com/sheaf-go/sheaf/internal/entities/pending"
	"github.com/sheaf-go/sheaf/internal/entities/workers"
)

// A try of a type with PerMember has its goroutine on the coordinator like any other. But in place of the
// function, that hands a task to a member, and waits for the member's word.

// handout is that part of a try. Only its goroutine changes it.
type handout struct {
	seat      *seat         // nil unless a member makes the try
	end       workers.Word  // that has freed its slot; zero if it has had none
	endsBy    time.Duration // when its context has ended at the latest; 0 until the member is told
	holds     bool          // its outcome waits for those of its crowd
	takenOver bool          // from an earlier link
	sole      bool          // it is taken over, and no earlier term has left another
	decides   bool          // its outcome has ended the call in the queue
}

var errReturned = errors.New("its member gives the entity its outcome")

// fitSlots lets the groups share the slots that really exist. It needs the lock.
func (s *scheduler) fitSlots() {
	if s.typ.Spread {
		_, free := s.crew.slots(s.name)
		s.queue.SetParallel(min(s.typ.Parallel, s.queue.Counts().Running+free))
	}
}

// leavesReadToMember reports whether the request of a try need not pass the coordinator. It must if the
// entity has a say in what the scheduler does next, or if slow reads could bunch the tries of a rate.
// It needs the lock.
func (s *scheduler) leavesReadToMember(x *try) bool {
	return s.typ.Spread && !x.call.Doubted && !x.announces && s.later == "" && s.typ.Rate == 0
}

// handOut lets a member make a try, and waits for its end. Without a request, the member reads it.
func (s *scheduler) handOut(ctx context.Context, x *try, r *workers.Request) error {
	if err := s.admit(ctx, x); err != nil {
		return err
	}
	if !s.tellBegin(x, r) {
		return errRetracted
	}
	return s.awaitMember(ctx, x)
}

// tellBegin reports false if the member has left since its slot was counted.
func (s *scheduler) tellBegin(x *try, r *workers.Request) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	c := x.call
	x.holds = c.Crowded && x.leave == nil // the next suspect may end the process
	if x.seat.rules.IsLent() {
		r = nil // the member's own read converts the request to its version
	}
	task := workers.Task{
		Type: s.name, Key: c.Key, Call: c.ID, Since: s.madeAt(c), StopAt: c.StopAt, Step: c.Step,
		Number: uint32(x.attempt.Number), Timeout: x.attempt.Timeout, Report: c.Report,
		Request: r, Holds: x.holds, Insists: c.Doubted, Inherited: c.Inherited, SeenAs: c.SeenAs,
		Overlaps: s.awaitsTry(c) && s.whereabouts[c.ID].lastLost().until > s.now(),
	}
	if named, is := strings.CutPrefix(c.Group(), "/"); is { // see groupOf
		task.Group = named
	}
	if s.awaitsTry(c) && s.overlapLeft(c) == 0 {
		task.SoleOn = x.seat.rules.Link()
	}
	if !x.seat.begin(task) {
		return false
	}
	x.began = s.now()
	x.endsBy = endOfTask(x.began, task.Timeout)
	return true
}

// endOfTask returns when the context of a task has ended, wherever it is; see [workers.Task.TimeLeft].
func endOfTask(began, timeout time.Duration) time.Duration {
	return began + workers.BeginWithin + min(timeout, longestNamedPause)
}

// awaitMember returns the error of a try. It passes a cancellation on, but not the end of the term.
func (s *scheduler) awaitMember(ctx context.Context, x *try) error {
	for cancelled := ctx.Done(); x.end.Kind == 0; {
		select {
		case x.end = <-x.seat.words:
		case <-s.ctx.Done():
			return errRetracted // the next term takes it over
		case <-cancelled:
			cancelled = nil
			if s.ctx.Err() == nil {
				x.seat.tell(workers.Cancel)
			}
		}
	}

	switch w := &x.end; {
	case w.Kind == workers.Lost:
		return fmt.Errorf("member %q was lost during the attempt", x.seat.rules.Member())
	case w.Kind == workers.Returned:
		x.reached = true
		return errReturned
	case w.Failure != nil && w.Final:
		x.reached = true
		return FinalError{Err: w.Failure}
	case w.Failure != nil:
		x.reached = true
		return PauseError{Err: w.Failure, Pause: w.Pause}
	}
	return errRetracted
}

// leaveSeat begins the end of a try that has a seat. It returns how long the call must rest, and needs
// the lock.
func (s *scheduler) leaveSeat(x *try) (rest time.Duration) {
	c := x.call
	x.seat.vacate()
	switch {
	case x.endsBy == 0:
	case x.end.Kind == workers.Refused:
		c.Doubted = true
	case x.end.Kind == workers.Returned && x.end.Failure == nil:
		x.seat.noteSuccess()
	case x.end.Kind == workers.Failed:
		c.Doubted = x.end.Reported // the cache of a member may lack that draft
		s.noteFailure(x)
		s.remember(c, x.seat, 0)
		if x.sole {
			s.account(c)
		}
	case x.end.Kind == workers.Lost:
		c.Doubted = true // it may have ended the call
		s.ended++
		s.failed++
		if x.end.IsOver {
			s.remember(c, x.seat, 0)
			return 0
		}
		s.remember(c, x.seat, x.endsBy)
		return s.suspect(x)
	case x.end.Kind == 0:
		// This term takes the try back, but its number is used.
		c.Tries++
		s.reportSoon(c)
	}
	return 0
}

// memberOf returns who makes the try of a call, or has made the last; empty without PerMember. It needs
// the lock.
func (s *scheduler) memberOf(c *calls.Call) string {
	if x := s.tries[c]; x != nil && x.seat != nil {
		return x.seat.rules.Member()
	}
	return s.whereabouts[c.ID].member
}

// failAfterOverlap ends a call with a final error, once no lost try of it can run. It needs the lock.
func (s *scheduler) failAfterOverlap(c *calls.Call, failure *errkind.Error) {
	if s.queue.Finish(c) {
		s.afterOverlap(c, func() { s.deliver(c, pending.Head{Form: pending.Failure, Failure: failure}, nil) })
	}
}

// takeReturn counts the outcome on a member like one in the outbox, so the same bounds and batches hold
// for it. It needs the lock.
func (s *scheduler) takeReturn(x *try) {
	c := x.call
	if s.queue.Finish(c) { // or else it was cancelled or given up meanwhile
		x.decides = true
		c.Succeeded = x.end.Failure == nil
		c.Answered = true
	}
	s.undelivered.count++
	s.undelivered.bytes += x.end.Bytes
	if x.holds {
		s.batch(outcome{Message: Message{Key: c.Key}, heldAt: x.seat})
	}
	s.leaveCrowd(c)
	s.clearProblem()
}

// awaitStored follows takeReturn, and forgets the call once its outcome is durable.
func (s *scheduler) awaitStored(x *try) {
	var last workers.Word
	select {
	case last = <-x.seat.words:
	case <-s.ctx.Done():
	}

	s.mu.Lock()
	defer s.mu.Unlock()
	s.undelivered.count--
	s.undelivered.bytes -= x.end.Bytes
	switch c := x.call; {
	case s.ctx.Err() != nil:
	case !x.decides:
		s.reviseOverlap(c)
	case last.Kind == workers.Stored && !x.takenOver:
		s.remove(c)
	case s.queue.Reopen(c):
		// The outcome may be lost with its member. Or the entity has turned it down, and told that to
		// the term before. So the next try asks the entity first.
		c.Succeeded = false
		c.Answered = false
		c.Doubted = true
		s.requests.forget()
		s.queue.OweTry(c, s.now())
		s.endIfStopped(c)
	}
	s.pump(nil)
}
