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
// Always fed ≤ ready ≤ fed + size, and demanded ≤ fed + size.
type Window struct {
	early    []bool // by number modulo the size: it is above ready, and has arrived
	fed      uint64 // the instance has taken all numbers up to here
	ready    uint64 // all numbers up to here have arrived
	highest  uint64 // highest number that is known to exist
	demanded uint64 // the producer was asked for all numbers up to here
	ones     int    // demands for number 1 that no message has answered

	retry    retry
	observed uint64    // ready, at the last call of Observe
	gapSince time.Time // since when ready+1 is missing although it exists; else zero
}

// NewWindow returns a window of a size that begins after the sealed numbers.
func NewWindow(size int, sealed uint64) *Window {
	return &Window{
		early: make([]bool, size),
		fed:   sealed, ready: sealed, highest: sealed, demanded: sealed, observed: sealed,
		retry: retry{pause: shortestPause},
	}
}

// Limit returns the highest number that the window has room for.
func (w *Window) Limit() uint64 { return w.fed + uint64(len(w.early)) }

func (w *Window) slot(n uint64) *bool { return &w.early[n%uint64(len(w.early))] }

// Has reports whether a number has arrived.
func (w *Window) Has(n uint64) bool { return n <= w.ready || n <= w.Limit() && *w.slot(n) }

// Arrive takes the number of a message, which is above 0.
func (w *Window) Arrive(n uint64) Verdict {
	if n > w.Limit() {
		return Ahead
	}
	unasked := n == 1 && w.ones == 0
	if n == 1 && !unasked {
		w.ones--
	}
	repeated := w.Has(n)
	w.retry.arrived(n, repeated)
	switch {
	case repeated && unasked:
		return Restarted
	case repeated:
		return Repeat
	}

	*w.slot(n) = true
	w.Exists(n)
	for *w.slot(w.ready + 1) {
		w.ready++
		*w.slot(w.ready) = false
	}
	return New
}

// Exists records that the producer has a number, and so all before it.
func (w *Window) Exists(n uint64) { w.highest = max(w.highest, n) }

// Ready returns the numbers that are in order, and that the instance has not taken; false if there
// are none.
func (w *Window) Ready() (Range, bool) { return Range{w.fed + 1, w.ready}, w.ready > w.fed }

// Fed records that the instance has taken all numbers up to one that was ready.
func (w *Window) Fed(through uint64) { w.fed = through }

// Demanded returns the highest number that was demanded.
func (w *Window) Demanded() uint64 { return w.demanded }

// Forget lets the next demand cover all missing numbers, for a producer that has just connected.
func (w *Window) Forget() {
	w.demanded = w.ready
	w.retry = retry{pause: shortestPause}
}

// Observe records the progress since its last call, so that Arrive needs no clock. Call it before
// Demand, Due and Gap. It reports whether there was any.
func (w *Window) Observe(now time.Time) (progress bool) {
	progress = w.observed != w.ready
	if progress {
		w.observed = w.ready
		w.retry.progressed(now)
		w.gapSince = time.Time{}
	}
	if min(w.highest, w.demanded) > w.ready && w.gapSince.IsZero() {
		w.gapSince = now
	}
	return progress
}

// Gap returns the first missing number, and since when it has been awaited; false unless it is
// known to exist. Otherwise the producer may just have no more messages.
func (w *Window) Gap() (n uint64, since time.Time, found bool) {
	return w.ready + 1, w.gapSince, !w.gapSince.IsZero()
}

// Due returns when missing numbers are to be demanded again; false if none is missing.
func (w *Window) Due() (time.Time, bool) {
	return w.retry.since.Add(w.retry.pause), w.demanded > w.ready
}

// Demand returns the numbers to demand now, in ascending order. The caller must pass them on.
func (w *Window) Demand(now time.Time) (ranges []Range) {
	switch due, missing := w.Due(); {
	case !missing:
		w.retry.since = now // the time in which nothing was demanded is no sign of a loss
	case !now.Before(due):
		ranges = w.appendMissing(ranges, Range{w.ready + 1, w.demanded}, w.retry.budget())
		w.retry.begin(ranges[len(ranges)-1].To, w.demanded, now)
	}
	// A demand costs a round trip, so it waits until a quarter of the window is free.
	if free := w.Limit() - w.demanded; 4*free >= uint64(len(w.early)) {
		ranges = w.appendMissing(ranges, Range{max(w.demanded, w.ready) + 1, w.Limit()}, len(w.early))
		w.demanded = w.Limit()
	}
	if len(ranges) > 0 && ranges[0].From == 1 {
		w.ones++
	}
	return ranges
}

// appendMissing appends the first missing numbers of a range, up to a budget.
func (w *Window) appendMissing(ranges []Range, within Range, budget int) []Range {
	for n := within.From; n <= within.To && budget > 0; n++ {
		if w.Has(n) {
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
