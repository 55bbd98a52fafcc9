package demand

import "time"

// Range is the numbers from From to To, both included.
type Range struct{ From, To uint64 }

// Verdict says what becomes of a message that has arrived.
type Verdict int

// The verdicts. The inlet keeps only a message that is New.
const (
	New       Verdict = iota
	Repeat            // it has arrived before
	Restarted         // number 1 has arrived more often than it was demanded
	Ahead             // it lies beyond the window, and will be demanded later
)

// Window knows which numbers have arrived, and which to demand.
// Always fed ≤ ready ≤ fed + size, and asked ≤ demanded ≤ fed + size.
type Window struct {
	early   []bool // by number modulo the size: it is above ready, and has arrived
	fed     uint64 // the instance has taken all numbers up to here
	ready   uint64 // all numbers up to here have arrived
	arrived uint64 // highest number that has arrived

	demanded  uint64 // the producer may send all numbers up to here
	asked     uint64 // the numbers up to here were demanded, and as far as is known existed then
	confirmed uint64 // asked, before the last demand
	retried   uint64 // the numbers above this one were not demanded again as missing
	ones      int    // demands for number 1 that no message has answered

	tail      tail
	retry     retry
	stubborn  stubborn
	restarts  restarts
	heldUntil time.Time // before which the producer gets no demand, since it last connected

	observed uint64    // ready, at the last call of Observe
	gapSince time.Time // since when ready+1 is missing although it exists; else zero
}

// NewWindow returns a window of a size that begins after the sealed numbers.
func NewWindow(size int, sealed uint64) *Window {
	return &Window{
		early: make([]bool, size),
		fed:   sealed, ready: sealed, arrived: sealed, observed: sealed,
		demanded: sealed, asked: sealed, confirmed: sealed,
		retry: retry{pause: shortestPause},
	}
}

// Limit returns the highest number that the window has room for.
func (w *Window) Limit() uint64 { return w.fed + uint64(len(w.early)) }

func (w *Window) slot(n uint64) *bool { return &w.early[n%uint64(len(w.early))] }

// Holds reports whether a number has arrived.
func (w *Window) Holds(n uint64) bool { return n <= w.ready || n <= w.Limit() && *w.slot(n) }

// Arrive takes the number of a message, which is above 0.
func (w *Window) Arrive(n uint64) Verdict {
	if n > w.Limit() {
		return Ahead
	}
	unasked := n == 1 && w.ones == 0
	if n == 1 && !unasked {
		w.ones--
	}
	repeated := w.Holds(n)
	w.retry.arrived(n, repeated)

	// A message that nobody has asked for is pushed. So is the second copy of one that was asked for
	// once, unless some actor has doubled it.
	if w.tail.known && n > w.retried && (repeated || n > w.asked) {
		w.tail.pushing = max(w.tail.pushing, 1)
		if n > w.asked {
			w.tail.pushing = surePush
		}
	}
	switch {
	case repeated && unasked:
		return Restarted
	case repeated:
		return Repeat
	}

	*w.slot(n) = true
	w.arrived = max(w.arrived, n)
	for *w.slot(w.ready + 1) {
		w.ready++
		*w.slot(w.ready) = false
	}
	return New
}

// Ready returns the numbers that are in order, and that the instance has not taken; false if there
// are none.
func (w *Window) Ready() (Range, bool) { return Range{w.fed + 1, w.ready}, w.ready > w.fed }

// Fed records that the instance has taken all numbers up to one that was ready.
func (w *Window) Fed(through uint64) { w.fed = through }

// Observe records the progress since its last call, so that Arrive needs no clock. Call it before
// Demand, Due and Gap. It reports whether there was any.
func (w *Window) Observe(now time.Time) (progress bool) {
	progress = w.observed != w.ready
	if progress {
		w.observed = w.ready
		w.retry.progressed(now)
		w.gapSince = time.Time{}
	}
	w.observeTail(now)

	switch {
	case w.Highest() <= w.ready: // also if the log has become shorter
		w.gapSince = time.Time{}
	case w.awaited() > w.ready && w.gapSince.IsZero():
		w.gapSince = now
	}
	return progress
}

// Gap returns the first missing number, and since when it has been awaited; false unless it is
// known to exist. Otherwise the producer may just have no more messages.
func (w *Window) Gap() (n uint64, since time.Time, found bool) {
	return w.ready + 1, w.gapSince, !w.gapSince.IsZero()
}

// roundDue returns when missing numbers are to be demanded again; false if none is missing.
func (w *Window) roundDue() (time.Time, bool) {
	due := latest(w.retry.since.Add(w.retry.pause), w.stubborn.due(w.ready+1))
	return due, w.awaited() > w.ready
}

// Due returns when Demand or Look may next return something after now, unless more happens until then;
// false if never.
func (w *Window) Due(now time.Time) (next time.Time, found bool) {
	consider := func(at time.Time, applies bool) {
		if applies && at.After(now) && (!found || at.Before(next)) {
			next, found = at, true
		}
	}
	consider(w.heldUntil, true)
	consider(w.roundDue())
	consider(w.lookDue())
	return next, found
}

// Demand returns the numbers to demand now, in ascending order. The caller must pass them on.
func (w *Window) Demand(now time.Time) []Range {
	if w.Held(now) {
		return nil
	}
	ranges := w.demandMissing(now)
	w.confirmed = w.asked
	ranges = w.appendFresh(ranges, now)
	if len(ranges) == 0 {
		return nil
	}
	if ranges[0].From == 1 {
		w.ones++
	}
	w.looked(now)
	return ranges
}

// demandMissing begins a round of [retry], if that is due.
func (w *Window) demandMissing(now time.Time) []Range {
	due, missing := w.roundDue()
	if !missing {
		w.retry.since = now // the time in which nothing was demanded is no sign of a loss
	}
	if !missing || now.Before(due) {
		return nil
	}

	// The numbers may be missing because the producer does not push after all.
	w.asked = w.awaited()
	w.tail.pushing = max(w.tail.pushing-1, 0)

	first, budget := w.ready+1, w.retry.budget()
	if w.stubborn.failsAlone(first) {
		budget = 1
	}
	if w.MayIgnore(first) {
		budget = max(budget, growth) // one new message must not fill the demand, or no end is ever seen
	}
	ranges := w.appendMissing(nil, Range{first, w.asked}, budget)
	through := ranges[len(ranges)-1].To
	w.retried = max(w.retried, through)
	w.retry.begin(through, w.asked, now)
	w.stubborn.repeat(first, now)
	return ranges
}

// appendFresh appends the numbers that the window has room for, and that the producer has not been
// asked for.
func (w *Window) appendFresh(ranges []Range, now time.Time) []Range {
	after := w.asked
	if w.tail.pushing > 0 {
		after = w.demanded
	} else if due, _ := w.lookDue(); w.drained() && now.Before(due) {
		return ranges
	}

	// A demand costs a round trip, so it waits until a quarter of the window is free.
	if free := w.Limit() - after; 4*free < uint64(len(w.early)) {
		return ranges
	}
	w.confirmed = w.awaited()
	w.demanded = w.Limit()
	w.asked = w.Limit()
	return w.appendMissing(ranges, Range{max(after, w.ready) + 1, w.Limit()}, len(w.early))
}

// appendMissing appends the first missing numbers of a range, up to a budget.
func (w *Window) appendMissing(ranges []Range, within Range, budget int) []Range {
	for n := within.From; n <= within.To && budget > 0; n++ {
		if w.Holds(n) {
			continue
		}
		budget--
		if last := len(ranges) - 1; last >= 0 && ranges[last].To == n-1 {
			ranges[last].To = n
		} else {
			ranges = append(ranges, Range{n, n})
		}
	}
	return ranges
}
