package ingest

import (
	"fmt"
	"time"

	"github.com/sheaf-go/sheaf/actors/api"
	"github.com/sheaf-go/sheaf/vnode"
)

// An event that is ahead of the clock is applied, but moves no time until the clock is there (I14). So a wrong
// year closes no window, and a sender whose clock is fast only delays its own. With App.MaxAhead such times
// count at once; see [dealer.see].

// timesAhead has those of a source's events since its last one that was not ahead.
type timesAhead struct {
	soonest vnode.Millis // 0 if there are none
	last    vnode.Millis // the latest one near it, which counts next; 0 if there is none
	isShown bool         // as a problem
}

// nearTimes is how far those two may be apart. So a wrong year does not hide the last event of a fast clock.
const nearTimes = vnode.Millis(time.Hour / time.Millisecond)

// noteAhead follows events of which some are ahead of the clock.
func (s *source) noteAhead(events chunk) {
	d, x := s.dealer, &s.timesAhead
	now := d.times.present(d.now)
	for i := range events.len() {
		switch at, _ := d.events.newest(events.part(i, i+1), vnode.Never); {
		case at == 0:
		case at <= now:
			x.forget()
		case x.soonest == 0 || at < x.soonest:
			x.soonest = at
		case at-x.soonest < nearTimes:
			x.last = x.last.Later(at)
		}
	}
	if x.last-x.soonest >= nearTimes {
		x.last = 0
	}
}

func (x *timesAhead) forget() { x.soonest, x.last = 0, 0 }

// reached returns the latest of the two times that the clock has reached, and drops it; 0 if there is none.
func (x *timesAhead) reached(now vnode.Millis) (at vnode.Millis) {
	for x.soonest != 0 && x.soonest <= now {
		at = x.soonest
		x.soonest = x.last
		x.last = 0
	}
	return at
}

// farAhead is how far the last events of a source may be ahead before that is a problem.
const farAhead = time.Minute

// lookAhead lets the time of an event count that the clock has reached.
func (s *source) lookAhead() {
	d, x := s.dealer, &s.timesAhead

	// While the source fails or has a backlog, earlier events may be waiting in its log.
	var at vnode.Millis
	if s.waitsAtEnd() {
		at = x.reached(vnode.EventMillis(d.now))
	}
	switch {
	case at == 0:
	case s.isFeed():
		s.unsaid = s.unsaid.Later(at)
	default:
		s.moveTime(at)
	}

	isFar := x.soonest != 0 && x.soonest.Time().Sub(d.now) > farAhead
	if isFar {
		const text = "its last events are dated %s or later, and move no timer until this machine's clock is there: " +
			"if such dates are right, as in a test, set App.MaxAhead"
		why := fmt.Errorf(text, x.soonest.Time().Format(time.RFC3339))
		d.process.Problems().Failed(api.ProblemTime, s.takingTime(), why)
	} else if x.isShown {
		d.process.Problems().Fine(s.takingTime())
	}
	x.isShown = isFar
}

// waitsAtEnd reports whether the source has a reader that is well, and has no event to give.
func (s *source) waitsAtEnd() bool {
	isOpen := s.ahead != nil && s.ahead.opened.Load() != nil
	return isOpen && s.problem == nil && s.ahead.empty() && !s.from.waits.Load()
}

// dropAhead follows the end of a stream.
func (s *source) dropAhead() {
	if s.timesAhead.isShown {
		s.dealer.process.Problems().Forget(s.takingTime())
	}
	s.timesAhead = timesAhead{}
}

// takingTime names that problem.
func (s *source) takingTime() string { return "take the time of source " + s.Source }
