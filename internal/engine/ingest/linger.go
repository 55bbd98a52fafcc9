package ingest

import "time"

// linger is how long a buffered event waits for others while earlier ones are on their way, and longest the limit while others
// keep coming.
const (
	linger  = 2 * time.Millisecond
	longest = 10 * time.Millisecond
)

// lingerTimer lets buffered events wait for others, so that batches fill. The lock of its producer guards it.
type lingerTimer struct {
	timer *time.Timer
	runs  bool
	since time.Time // start of the current wait
	seen  uint64    // position of the newest event when the timer was last set
}

// newLingerTimer returns a timer that does not run yet.
func newLingerTimer(fired func()) lingerTimer {
	l := lingerTimer{timer: time.AfterFunc(time.Hour, fired)}
	l.stop()
	return l
}

func (l *lingerTimer) stop() { l.timer.Stop() }

// start begins to wait, unless buffered events already do.
func (l *lingerTimer) start(at uint64) {
	if !l.runs {
		l.since = time.Now()
		l.set(at)
	}
}

func (l *lingerTimer) set(at uint64) {
	l.runs, l.seen = true, at
	l.timer.Reset(linger)
}

// over reports, once the timer has fired, whether the wait is over. If more events have come meanwhile it goes on, up to longest.
func (l *lingerTimer) over(at uint64) bool {
	if l.runs = at != l.seen && time.Since(l.since) < longest; l.runs {
		l.set(at)
	}
	return !l.runs
}
