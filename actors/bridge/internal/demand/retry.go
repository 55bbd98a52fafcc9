package demand

import "time"

const (
	shortestPause = 50 * time.Millisecond
	longestPause  = 10 * time.Second
	// growth is how many numbers a round demands for each one that the round before has brought.
	growth = 16
)

// retry decides when missing numbers are demanded again, and how many. One such demand is a round.
type retry struct {
	pause time.Duration // without progress, after which the next round begins
	since time.Time     // of the last progress or round

	silent   time.Duration // for which nothing had arrived when the last round began
	through  uint64        // the last round has demanded the missing numbers up to here
	demanded uint64        // highest number that was demanded at all, when it began
	answered int           // numbers of that round that have arrived
	flowing  bool          // a message of an earlier demand has arrived since, so mailboxes still hold some
}

// begin records a round.
func (r *retry) begin(through, demanded uint64, now time.Time) {
	silent := now.Sub(r.since)
	if r.answered == 0 && !r.flowing {
		silent += r.silent
	}
	pause := min(2*r.pause, longestPause)
	*r = retry{pause: pause, since: now, silent: silent, through: through, demanded: demanded}
}

// arrived records a message.
func (r *retry) arrived(n uint64, repeated bool) {
	// It takes many messages to undo the doubling of one round. So the pause stays above the usual
	// time between two messages, and a slow actor gets few copies.
	r.pause = max(r.pause-r.pause/16, shortestPause)
	switch {
	case !repeated && n <= r.through:
		if r.answered == 0 {
			// This may be the original from a slow actor. Then its next message takes as long, which
			// is less than the pauses so far together, and must come before the next round.
			r.pause = min(r.pause*5/2, longestPause)
		}
		r.answered++
	case n <= r.demanded:
		r.flowing = true
	}
}

// progressed records that the first missing number has arrived.
func (r *retry) progressed(now time.Time) {
	// A prompt answer after a long silence is hardly a slow actor's original: an outage has ended.
	if r.answered == 1 && !r.flowing && r.silent >= longestPause && now.Sub(r.since) < r.pause/64 {
		r.pause = max(r.pause/16, shortestPause)
	}
	r.since = now
}

// budget returns how many numbers the next round may demand.
func (r *retry) budget() int {
	if r.flowing {
		return 1
	}
	return max(1, growth*r.answered)
}
