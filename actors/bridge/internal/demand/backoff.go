package demand

import (
	"slices"
	"time"
)

// Protoactor's default supervisor stops an actor for good at its 11th failure within this time.
const supervisorWindow = 10 * time.Second

// backoff returns the pause after so many repeats of something that may make an actor panic: 50 ms,
// 200 ms, 800 ms, 3.2 s and then 10 s. So at most five fall into a supervisor's window, which leaves
// the actor room for other failures.
func backoff(repeats int) time.Duration {
	return min(shortestPause<<(2*min(repeats-1, 4)), supervisorWindow)
}

// stubborn is the backoff of the first missing number. No other message shortens it.
type stubborn struct {
	n       uint64    // the number that was last demanded again
	repeats int       // how often it was
	last    time.Time // when it last was
}

// repeat counts a demand for a number that was demanded before.
func (s *stubborn) repeat(n uint64, now time.Time) {
	if n != s.n {
		*s = stubborn{n: n}
	}
	s.repeats++
	s.last = now
}

// due returns when a number may be demanded again; zero if at once.
func (s *stubborn) due(n uint64) time.Time {
	if n != s.n {
		return time.Time{}
	}
	return s.last.Add(backoff(s.repeats + 1)) // the first repeat has had the shortest pause
}

// failsAlone reports whether a number has stayed away after several repeats. Then no other is
// demanded with it, since several such numbers together would exhaust a supervisor.
func (s *stubborn) failsAlone(n uint64) bool { return n == s.n && s.repeats > 1 }

// restarts is the backoff of the producer. It counts as the supervisor does, whatever progress lies
// between, since a producer may fail at every third demand.
type restarts struct {
	recent []time.Time // those within the supervisor's window; the pauses keep them few
	often  time.Time   // until when the producer counts as restarting again and again
}

// count records a restart, and returns when the next demand may follow.
func (r *restarts) count(now time.Time) time.Time {
	r.recent = slices.DeleteFunc(r.recent, func(t time.Time) bool { return now.Sub(t) >= supervisorWindow })
	r.recent = append(r.recent, now)
	pause := backoff(len(r.recent))
	if pause > time.Second {
		r.often = now.Add(pause + supervisorWindow)
	}
	return now.Add(pause)
}

// Connection says why a producer may have missed earlier demands.
type Connection int

// The reasons.
const (
	NewProducer Connection = iota // it is another actor than before, or runs in another process
	Restart                       // its supervisor has restarted it
	LostReply                     // the reply to its last poll has not arrived
)

// Connect lets the next demand cover all missing numbers. That demand waits if it is likely to make
// an actor panic once more.
func (w *Window) Connect(why Connection, now time.Time) {
	wasAsked := w.asked > w.ready && w.Highest() > w.ready
	w.retried = max(w.retried, w.demanded)
	w.demanded = w.ready
	w.asked = w.ready
	w.confirmed = w.ready
	w.retry = retry{pause: shortestPause}
	w.tail.pushing = 0

	switch {
	case why == NewProducer:
		w.restarts = restarts{}
		w.tail = tail{}
		w.heldUntil = now
	case why == Restart && !w.Held(now): // during a hold, no demand can have been the cause
		w.heldUntil = w.restarts.count(now)
	}
	w.tail.unanswered = false

	if first := w.ready + 1; wasAsked {
		w.heldUntil = latest(w.heldUntil, w.stubborn.due(first))
		w.stubborn.repeat(first, latest(now, w.heldUntil))
	}
}

// Held reports whether the producer must get no demand now, not even an empty one.
func (w *Window) Held(now time.Time) bool { return now.Before(w.heldUntil) }

// RestartsOften reports whether the producer has restarted several times in a row, and has not run for
// long since.
func (w *Window) RestartsOften(now time.Time) bool { return now.Before(w.restarts.often) }

func latest(a, b time.Time) time.Time {
	if a.After(b) {
		return a
	}
	return b
}
