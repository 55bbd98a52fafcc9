package dispatch

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/sheaf-go/sheaf/actors/api"
	"github.com/sheaf-go/sheaf/internal/entities/calls"
	"github.com/sheaf-go/sheaf/internal/entities/extension"
	"github.com/sheaf-go/sheaf/internal/entities/workers"
)

// The queue only counts slots. This file finds the place for a try, or puts the call off if there is none
// for just this one. Its methods need the scheduler's lock.

// place reports whether a try may begin, and gives it its seat and its place among the suspects.
func (s *scheduler) place(x *try, now time.Duration) bool {
	c, member := x.call, s.env.Self.Instance
	if s.typ.Spread {
		if s.mayRunUnnamed(c) {
			return false
		}
		x.seat = s.crew.take(s.name, s.wishOf(c))
		if x.seat == nil {
			return false
		}
		member = x.seat.rules.Member()
	}
	if s.screen(x, member, now) {
		return true
	}
	if x.seat != nil {
		x.seat.vacate()
	}
	return false
}

// mayRunUnnamed reports whether an absent member may have an attempt of a call from an earlier term, which
// is worth waiting for.
func (s *scheduler) mayRunUnnamed(c *calls.Call) bool {
	if workers.IsShort(s.typ.timeoutOf(false)) { // that of a step is no longer
		return false
	}
	return c.Inherited && !c.Tried && s.farewell.of(c.ID) == unknownAttempt && s.crew.missesAttempts()
}

func (s *scheduler) wishOf(c *calls.Call) workers.Wish {
	wish := workers.Wish{FailedOn: s.whereabouts[c.ID].failedOn}
	if c.Unfinished >= suspectFrom {
		wish.Admits = func(member string) bool { return s.env.suspects.hasRoom(member, c.Unfinished) }
	}
	return wish
}

// putOff follows a try that was taken back. Its call holds no slot meanwhile.
func (s *scheduler) putOff(c *calls.Call, now time.Duration) {
	s.queue.Postpone(c, now+time.Second/2+rand.N(time.Second))
	if len(s.whereabouts[c.ID].failedOn) == 0 || c.Unfinished >= suspectFrom {
		s.queue.OweTry(c, now+2*time.Second) // this wait is not its fault
	}
}

// mostFailedOn bounds the members that a call remembers.
const mostFailedOn = 8

// noteFailure follows a try that has failed on its member.
func (s *scheduler) noteFailure(x *try) {
	c := x.call
	if s.queue.Find(c.ID) != c || c.Stopped {
		return // its context was ended
	}
	known := s.whereabouts[c.ID]

	if x.seat.rules.IsLent() && x.end.Failure != nil && x.end.Failure.Is(extension.ErrUnknownCommand) {
		x.seat.endLending() // the entities of this version cannot take its reports
	}

	// A call that has failed elsewhere too may be bad itself. A final error and a named pause are answers of
	// the service.
	isElsewhere := func(member string) bool { return member != x.seat.rules.Member() }
	if !slices.ContainsFunc(known.failedOn, isElsewhere) && !x.end.Final && x.end.Pause == 0 {
		x.seat.noteFailure()
	}
	latest := known.failedOn[max(len(known.failedOn)+1-mostFailedOn, 0):]
	known.failedOn = append(latest, x.seat.rules.Member()) //nolint:gocritic // it drops the oldest
	s.whereabouts = setIn(s.whereabouts, c.ID, known)
}

// showFailingMembers keeps their problem true.
func (s *scheduler) showFailingMembers() {
	var why error
	if s.typ.Spread && s.ctx.Err() == nil {
		if all := s.crew.failing(s.name); all != nil {
			const text = "its attempts fail on the members %q, and succeed on others: " +
				"look at the disk and the devices there; they get an attempt now and then, until one succeeds"
			why = fmt.Errorf(text, all)
		}
	}
	if why != nil || s.membersShown {
		s.env.Report(api.ProblemCall, "use all members for "+s.name, why)
	}
	s.membersShown = why != nil
}
