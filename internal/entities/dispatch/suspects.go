package dispatch

import (
	"context"
	"fmt"
	"math"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/sheaf-go/sheaf/internal/base/errkind"
	"github.com/sheaf-go/sheaf/internal/entities/calls"
)

// A function may end its process, as by taking all memory. Nothing can be reported then. So a new term
// announces the first tries of the calls that it has inherited: it reports each start beforehand. A call
// with several starts and no end is a suspect. So are those that ran beside it, and to tell them apart
// ever fewer suspects run at once. Other calls never wait for them.
//
// The methods of the scheduler in this file need its lock, unless they take it.

// What follows from the number of a call's unfinished tries.
const (
	suspectFrom = 2 // it is one of at most mostSuspects that run
	aloneFrom   = 3 // no other suspect runs
	restsFrom   = 5 // it may be given up, and else rests before each try

	mostSuspects = 32
)

// probation is how long a scheduler announces tries. Later ones cost no write, so a backlog is not slowed
// down. If one of those ends the process, less of the backlog is ahead of it after the restart.
const probation = 10 * time.Second

// restAfter returns the pause after some unfinished tries: 1, 4, 16 and so on minutes. It does not end
// the call, since the process may have been killed that often for other reasons.
func restAfter(unfinished uint8) time.Duration {
	if unfinished < restsFrom {
		return 0
	}
	return min(time.Minute<<(2*min(unfinished-restsFrom, 10)), longestNamedPause)
}

// suspects bounds the tries of suspects, of all types.
type suspects struct {
	mu    sync.Mutex // guards taken
	taken int        // places, of mostSuspects
}

// enter takes the places for the try of a suspect, and returns the function that frees them; nil if
// they are not free. A function that hangs keeps them only for its time-out.
func (all *suspects) enter(unfinished uint8, timeout time.Duration) (leave func()) {
	places := 1
	if unfinished >= aloneFrom {
		places = mostSuspects
	}
	all.mu.Lock()
	defer all.mu.Unlock()
	if all.taken+places > mostSuspects {
		return nil
	}
	all.taken += places
	free := func() {
		all.mu.Lock()
		defer all.mu.Unlock()
		all.taken -= places
	}
	overdue := time.AfterFunc(timeout, free)
	return func() {
		if overdue.Stop() {
			free()
		}
	}
}

// screen prepares a try that is about to begin. If it must wait for other suspects, screen takes it
// back, so that it holds no slot, and returns false.
func (s *scheduler) screen(x *try, now time.Duration) bool {
	c := x.call
	if c.Unfinished >= suspectFrom {
		x.leave = s.env.suspects.enter(c.Unfinished, s.typ.Timeout)
		if x.leave == nil {
			s.queue.Retract(c)
			s.queue.Postpone(c, now+time.Second/2+rand.N(time.Second))
			s.queue.OweTry(c, now+2*time.Second) // this wait is not its fault
			return false
		}
	}
	first := c.Inherited && !c.Tried
	if first && s.probationEnd == 0 {
		s.probationEnd = now + probation
	}
	x.announces = c.Unfinished > 0 || first && now < s.probationEnd && s.mayReport()
	return true
}

// announce returns nil once the start of a try is durable.
func (s *scheduler) announce(ctx context.Context, x *try) error {
	s.mu.Lock()
	x.call.Unfinished = min(x.call.Unfinished, math.MaxUint8-1) + 1
	x.announced = true
	report := s.reportOf(x.call)
	report.arrived = make(chan struct{})
	s.post(report)
	s.mu.Unlock()

	select {
	case <-report.arrived:
	case <-ctx.Done():
		return errRetracted
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	x.began = s.now() // the function is not to blame for this time
	return nil
}

// acquit takes back the announcement of a try that has not ended the process.
func (s *scheduler) acquit(x *try) {
	if x.announced {
		x.announced = false
		x.call.Unfinished--
		s.reportSoon(x.call)
	}
}

// release follows the end of a try. A function that has returned clears its call of all suspicion.
func (s *scheduler) release(x *try) {
	if x.leave != nil {
		x.leave()
	}
	s.acquit(x)
	if x.reached {
		x.call.Unfinished = 0
		x.call.Tried = true
	}
}

// rest keeps back a call whose last try began at a time in milliseconds since 1970, and has not ended.
func (s *scheduler) rest(c *calls.Call, began int64, until time.Duration) {
	text := fmt.Sprintf("the process has ended during each of its last %d tries", c.Unfinished)
	s.queue.Blame(c, &errkind.Error{Text: text})
	if s.resumedAt <= began {
		s.queue.Postpone(c, max(until, s.now()+time.Second)) // so giving up comes before a try
		s.queue.OweNoTry(c)
	}
}

// endRests follows a resume, by which an operator asks for another try.
func (s *scheduler) endRests() {
	for c := range s.queue.All() {
		if c.Unfinished >= restsFrom {
			s.queue.Postpone(c, s.now())
		}
	}
}
