package demand

import "time"

// The pause between two looks at a log that has no more messages doubles from the first to the last.
const (
	shortestLook = 10 * time.Millisecond
	longestLook  = 250 * time.Millisecond
)

// surePush is for how many rounds of [retry] a producer is taken to push after it surely has. Behind a
// slow parser, a few rounds may pass before its next message arrives.
const surePush = 8

// tail follows the end of the producer's log.
//
// Most producers send messages only in reply to a demand. So each look demands the numbers beyond the
// end again. Others remember the highest demanded number, and push a new message at once. They would
// then send it twice, so their looks are empty demands.
type tail struct {
	known bool   // the producer tells where its log ends
	end   uint64 // its newest number, as it has last said

	habits habits

	// pushing is above 0 while the producer is taken to push. Each round of [retry] counts it down.
	pushing int

	pause  time.Duration // until the next look
	looked time.Time     // of the last demand
	// unanswered says that the producer has not called UpTo for the last demand. It may pass its demands
	// to a slow actor, so looks must not pile up.
	unanswered bool
	timeout    time.Duration // the producer's ReceiveTimeout; 0 if it has none

	seen uint64    // highest known number at the last call of Observe
	grew time.Time // when that last rose
}

// Has takes the newest number of the producer, which it has named while it handled the last demand.
func (w *Window) Has(newest uint64) {
	w.tail.known = true
	w.tail.end = newest
	w.tail.unanswered = false

	// The part of that demand beyond the end was not sent, so it is not missing.
	w.asked = max(w.confirmed, min(w.asked, newest))
	if newest == 0 {
		w.ones = min(w.ones, 1)
	}
}

// Exists records that the producer has a number, until [Window.Has] says otherwise.
func (w *Window) Exists(n uint64) { w.tail.end = max(w.tail.end, n) }

// Tells reports whether the producer has ever named its newest number.
func (w *Window) Tells() bool { return w.tail.known }

// SetTimeout takes the producer's ReceiveTimeout. Each message puts that off, and it may be what makes
// the producer read its log. So the looks at a quiet log leave time for it.
func (w *Window) SetTimeout(timeout time.Duration) { w.tail.timeout = min(timeout, longestPause) }

// Highest returns the highest number that is known to exist.
func (w *Window) Highest() uint64 { return max(w.arrived, w.tail.end) }

// awaited returns the highest number that should be on its way.
func (w *Window) awaited() uint64 {
	if w.tail.pushing > 0 {
		return max(w.asked, min(w.Highest(), w.demanded))
	}
	return w.asked
}

// drained reports whether the producer has been asked for all that its log has.
func (w *Window) drained() bool {
	return w.tail.known && w.tail.end < w.demanded && w.tail.end <= w.awaited()
}

// observeTail shortens the pause of the looks if the log has grown.
func (w *Window) observeTail(now time.Time) {
	t := &w.tail
	if highest := w.Highest(); highest > t.seen {
		t.seen = highest
		t.grew = now
		t.pause = shortestLook
	}

	// A producer may ignore empty demands. If its last message was lost, only a demand for that number
	// would bring it.
	if w.awaited() <= w.ready && now.Sub(t.grew) >= longestPause {
		t.pushing = 0
	}
}

// lookDue returns when the producer is to be asked next where its log ends; false if it does not tell.
func (w *Window) lookDue() (time.Time, bool) {
	t := &w.tail
	if t.unanswered {
		return t.looked.Add(longestPause), t.known
	}
	return t.looked.Add(t.pause), t.known
}

// Look returns an empty demand if a look is due, or if the inlet has other news. The caller must pass
// it on.
func (w *Window) Look(now time.Time, news bool) []Range {
	due, looks := w.lookDue()
	isDue := looks && !now.Before(due)
	if w.Held(now) || !isDue && !news {
		return nil
	}
	w.confirmed = w.asked
	w.looked(now)
	return []Range{{From: w.demanded + 1, To: w.demanded}}
}

// looked follows each demand.
func (w *Window) looked(now time.Time) {
	t := &w.tail
	longest := min(max(longestLook, 2*t.timeout), longestPause)
	t.looked = now
	t.unanswered = true
	t.pause = min(max(2*t.pause, shortestLook), longest)
}
