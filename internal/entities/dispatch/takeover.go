package dispatch

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/sheaf-go/sheaf/internal/base/backoff"
	"github.com/sheaf-go/sheaf/internal/entities/calls"
	"github.com/sheaf-go/sheaf/internal/entities/pending"
	"github.com/sheaf-go/sheaf/internal/entities/workers"
)

// takeOver lets an attempt that a member has begun on an earlier link count as the try of its call.
func (s *scheduler) takeOver(at *seat, t workers.Task, age time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.ctx.Err() != nil {
		return
	}
	c := s.queue.Find(t.Call)
	if c == nil { // the scan has yet to find it, or it has ended
		n := &pending.Notice{Key: t.Key, ID: t.SeenAs, Group: t.Group, Since: t.Since, Step: t.Step, StopAt: t.StopAt}
		c = s.add(t.Call, n)
		s.markInherited(c)
	}
	x := &try{call: c, began: s.now() - age, typeName: s.name, done: make(chan struct{})}
	x.handout = handout{seat: at, endsBy: endOfTask(x.began, t.Timeout), takenOver: true}

	// A call that is to be undone has ended too, but lets its attempt finish.
	needless := c.Answered || c.Ended() && !s.awaitsTry(c)
	if needless || s.tries[c] != nil {
		s.remember(c, at, x.endsBy)
		s.env.goroutines.Go(func() { s.dismiss(c, at) })
		return
	}

	s.queue.Occupy(c)
	c.Tries = max(c.Tries, t.Number)
	s.launch(x, func(ctx context.Context) ([]byte, error) {
		s.env.goroutines.Go(func() { s.checkWithEntity(ctx, x) })
		s.vouchFor(x, t.SoleOn)
		return nil, s.awaitMember(ctx, x)
	})
}

// vouchFor finds out whether a try is all that earlier terms have left of its call, and lets its member
// tell that to the next term. Otherwise a stop must wait a whole Timeout for tries that nobody knows.
func (s *scheduler) vouchFor(x *try, soleOn workers.LinkID) {
	if soleOn == (workers.LinkID{}) || !x.seat.rules.WasSole(soleOn, s.crew.termBefore()) {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.whereabouts[x.call.ID].lost) == 0 { // or else this term has lost one before the Hello
		x.sole = true
		x.seat.tell(workers.Vouch)
	}
}

// termBefore returns 0 if the store does not tell soon. A term has the number of its first record.
func (s *environment) termBefore(ctx context.Context, term uint64) uint64 {
	ctx, cancel := context.WithTimeout(ctx, workers.HelloWait)
	defer cancel()
	rec, err := s.Ledger.Read(ctx, term-1)
	if err != nil {
		return 0
	}
	return rec.Term
}

// account follows the failure of such a sole try. It needs the lock.
func (s *scheduler) account(c *calls.Call) {
	if s.queue.Find(c.ID) != c {
		return
	}
	known := s.whereabouts[c.ID]
	known.accounted = true
	s.whereabouts = setIn(s.whereabouts, c.ID, known)

	// It may have been stopped before its member named the try.
	if i := slices.Index(s.overlapping, c); i >= 0 && s.overlapLeft(c) == 0 {
		s.overlapping = slices.Delete(s.overlapping, i, i+1)
		s.abandoned = append(s.abandoned, c)
	}
}

// dismiss cancels an attempt whose call has gone on without it. It keeps its slot until it returns.
func (s *scheduler) dismiss(c *calls.Call, at *seat) {
	at.tell(workers.Cancel)
	var end workers.Word
	select {
	case end = <-at.words:
	case <-s.ctx.Done():
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	at.vacate()
	if end.Kind != 0 && end.Kind != workers.Lost {
		s.forgetLost(c, func(x lostTry) bool { return x.seat == at.rules })
	}
	s.pump(nil)
}

// checkWithEntity finds out whether a call was cancelled or stopped while no crew knew of its attempt.
// No notice would tell of that again, so it tries until it knows, or the try has ended.
func (s *scheduler) checkWithEntity(ctx context.Context, x *try) {
	for pauses := backoff.ForIO(); ; {
		_, err := s.read(ctx, x.call) // it takes a stop itself
		if errors.Is(err, errNotPending) {
			break
		}
		if err == nil || errors.Is(err, errRetracted) || pauses.Wait(ctx) != nil {
			return
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	x.cancel()
	s.remove(x.call)
}
