package dispatch

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/sheaf-go/sheaf/actors/api"
	"github.com/sheaf-go/sheaf/internal/entities/calls"
	"github.com/sheaf-go/sheaf/internal/entities/workers"
	"github.com/sheaf-go/sheaf/vnode"
)

// An overlap is the time in which a try may still run that nobody watches: one of an earlier term, or
// of a lost member. An end that an undoing may follow waits for it (I30).
// The methods of this file need the scheduler's lock, unless they take it.

// whereabouts is what a scheduler knows of the earlier tries of a call that members have made.
type whereabouts struct {
	member    string   // of the newest
	failedOn  []string // the members of the latest that have failed
	lost      []lostTry
	accounted bool // all those of earlier terms have ended
}

// lostTry is a try that this term has known, and no longer watches.
type lostTry struct {
	seat  *workers.Seat
	until time.Duration // when its context has ended at the latest
}

// lastLost returns the one that may run longest; zero if there is none.
func (w whereabouts) lastLost() (last lostTry) {
	for _, x := range w.lost {
		if x.until > last.until {
			last = x
		}
	}
	return last
}

// remember keeps the whereabouts of a try for as long as its call. The time is 0 if it has ended.
func (s *scheduler) remember(c *calls.Call, at *seat, lostUntil time.Duration) {
	if s.queue.Find(c.ID) == nil {
		return
	}
	known := s.whereabouts[c.ID]
	known.member = at.rules.Member()
	if lostUntil != 0 {
		known.lost = append(known.lost, lostTry{at.rules, lostUntil})
	}
	s.whereabouts = setIn(s.whereabouts, c.ID, known)
}

// forgetLostOn follows the Hello of a member, once the tries that it has named are taken over. All
// others of its earlier links have ended, or will never begin.
func (s *scheduler) forgetLostOn(member vnode.Member, link workers.LinkID) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for id := range s.whereabouts {
		s.forgetLost(s.queue.Find(id), func(x lostTry) bool { return x.seat.Precedes(member, link) })
	}
}

// forgetLost no longer lets the end of a call wait for some of its lost tries.
func (s *scheduler) forgetLost(c *calls.Call, isFound func(lostTry) bool) {
	if known := s.whereabouts[c.ID]; slices.ContainsFunc(known.lost, isFound) {
		known.lost = slices.DeleteFunc(known.lost, isFound)
		s.whereabouts[c.ID] = known
		s.reviseOverlap(c)
	}
}

// deadlineSlack allows for the clock of another member, and for its function to return.
const deadlineSlack = time.Second

// overlapLeft returns how long a try may still run that began just before this term, or whose
// member was lost.
func (s *scheduler) overlapLeft(c *calls.Call) time.Duration {
	until := s.whereabouts[c.ID].lastLost().until
	switch {
	case s.whereabouts[c.ID].accounted, s.farewell.clears(c): // earlier terms have left no try
	case c.Inherited && s.typ.Spread:
		until = max(until, endOfTask(0, s.typ.Timeout))
	case c.Inherited:
		until = max(until, s.typ.Timeout)
	}
	left := until - s.now()
	if c.StopAt != 0 {
		left = min(left, time.Until(time.UnixMilli(c.StopAt).Add(deadlineSlack)))
	}
	return max(left, 0)
}

// afterOverlap gives a call that has ended a timer of its own, which calls a function under the lock.
func (s *scheduler) afterOverlap(c *calls.Call, then func()) {
	timer := time.AfterFunc(s.overlapLeft(c), func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		if s.held || s.overlapTimers[c] == nil {
			return // the next term sees to it, or it was ended meanwhile
		}
		s.dropOverlap(c)
		then()
		s.pump(nil)
	})
	s.overlapTimers = setIn(s.overlapTimers, c, timer)
}

// reviseOverlap sets that timer anew, after news of a try. If one runs, its end does that.
func (s *scheduler) reviseOverlap(c *calls.Call) {
	if timer := s.overlapTimers[c]; timer != nil && s.tries[c] == nil {
		timer.Reset(s.overlapLeft(c))
	}
}

// reviseOverlaps follows news of all earlier terms. It takes the lock.
func (s *scheduler) reviseOverlaps() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for c := range s.overlapTimers {
		s.reviseOverlap(c)
	}
	s.overlapping = slices.DeleteFunc(s.overlapping, func(c *calls.Call) bool {
		isOver := s.overlapLeft(c) == 0 && s.tries[c] == nil
		if isOver {
			s.abandoned = append(s.abandoned, c)
		}
		return isOver
	})
	s.pump(nil)
}

func (s *scheduler) dropOverlap(c *calls.Call) {
	if timer := s.overlapTimers[c]; timer != nil {
		timer.Stop()
		delete(s.overlapTimers, c)
	}
}

// endOverlap ends the calls that have waited only for the term before. They share one timer.
func (s *scheduler) endOverlap() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.abandoned = append(s.abandoned, s.overlapping...)
	s.overlapping = nil
	s.pump(nil)
}

// hasLongOverlap reports whether an operator should know that the end of a call waits. With PerMember
// a Timeout is often an hour.
func (s *scheduler) hasLongOverlap(c *calls.Call) bool {
	waits := c.Ended() && !c.Answered && s.queue.Find(c.ID) == c && s.awaitsTry(c)
	return s.typ.Spread && waits && s.overlapLeft(c) > deadlineSlack
}

// showOverlap keeps the problem of such calls true. It has a name of its own, so no slow try hides it.
func (s *scheduler) showOverlap() {
	var why error
	if s.typ.Spread && s.ctx.Err() == nil {
		why = s.whyEndsWait()
	}
	if why != nil || s.overlapShown {
		s.env.Report(api.ProblemCall, "end a call of "+s.name, why)
	}
	s.overlapShown = why != nil
}

// whyEndsWait names the oldest of those calls; nil if there is none. Its text stays the same from one
// second to the next, since the log would repeat it otherwise.
func (s *scheduler) whyEndsWait() error {
	all := slices.AppendSeq(slices.Clone(s.overlapping), maps.Keys(s.overlapTimers))
	all = slices.DeleteFunc(all, func(c *calls.Call) bool { return !s.hasLongOverlap(c) })
	if len(all) == 0 {
		return nil
	}
	c := slices.MinFunc(all, func(a, b *calls.Call) int {
		return cmp.Or(cmp.Compare(a.Since(), b.Since()), slices.Compare(a.ID[:], b.ID[:]))
	})

	whose := "an earlier coordinator"
	if lost := s.whereabouts[c.ID].lastLost(); lost.until > s.now() {
		whose = fmt.Sprintf("the lost member %q", lost.seat.Member())
	}
	until := time.Now().Add(s.overlapLeft(c)).UTC().Format(time.RFC3339)
	const text = "it waits until %s, since an attempt of %s may still run: " +
		"if you know that none does, end the call with sheaf fail-pending"
	return about(c, len(all), fmt.Errorf(text, until, whose))
}
