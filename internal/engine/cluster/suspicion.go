package cluster

import "time"

// Times of the setting cluster.quick_suspicion. Only a record decides anything (I7), so a suspicion that
// comes too early costs a move, and never a wrong state.
const (
	quickSilence = 500 * time.Millisecond // replaces silentFor, unless it has grown
	quickDoubt   = 250 * time.Millisecond // least time that replaces silentDoubt
	graceHalves  = 10 * time.Minute       // time in which the growth falls to half
)

// quickSuspicion learns from silences that have ended how long members may be silent and yet alive. A
// starved machine shows short ones first, so the limit mostly grows before anybody is suspected.
type quickSuspicion struct {
	grown   time.Duration
	grownAt time.Time
}

// silenceEnded takes the time between two signs of one process, whether that was paused or this one. A
// silence beyond silentFor teaches nothing, since the suspicion was right by any setting.
func (q *quickSuspicion) silenceEnded(silence time.Duration, now time.Time) {
	if silence < silentFor && 2*silence > q.limit(now) {
		q.grown = 2 * silence
		q.grownAt = now
	}
}

func (q *quickSuspicion) limit(now time.Time) time.Duration {
	halvings := min(now.Sub(q.grownAt)/graceHalves, 8)
	return min(max(q.grown>>halvings, quickSilence), silentFor)
}

// patience says how long one member may be silent.
type patience struct {
	doubt time.Duration // see silentDoubt
	left  time.Duration // see silentLeft
	limit time.Duration // see silentFor
	most  time.Duration // see silentMost
}

// patienceOf scales the times to a limit; 0 stands for the usual one.
func patienceOf(limit time.Duration) patience {
	if limit == 0 {
		return patience{doubt: silentDoubt, left: silentLeft, limit: silentFor, most: silentMost}
	}
	return patience{
		doubt: max(quickDoubt, limit*2/5),
		left:  min(limit, silentLeft),
		limit: limit,
		most:  limit + silentMost - silentFor,
	}
}
