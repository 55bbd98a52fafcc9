package calls

import "time"

// A deadline needs a fair chance. GiveUpAfter counts from the call, or from the last resume if that is
// later. A call that nobody could try, as during an outage, has that much time again to get one try.

func (q *Queue) beginWait(c *Call) {
	q.ages.add(c)
	if q.limits.GiveUpAfter > 0 {
		q.expiries.add(c)
	}
}

func (q *Queue) endWait(c *Call) {
	q.ages.remove(c)
	if q.limits.GiveUpAfter > 0 {
		q.expiries.remove(c)
	}
}

// Resume lets the GiveUpAfter of all earlier calls count from some time.
func (q *Queue) Resume(at time.Duration) { q.resumed = max(q.resumed, at) }

// OweTry lets the GiveUpAfter of a waiting call count from some time, until a try of it has failed.
func (q *Queue) OweTry(c *Call, from time.Duration) {
	if q.limits.GiveUpAfter > 0 && c.state < running {
		q.expiries.remove(c)
		c.from = max(from, c.since)
		q.expiries.add(c)
	}
}

// OweNoTry undoes [Queue.OweTry].
func (q *Queue) OweNoTry(c *Call) { q.OweTry(c, c.since) }

func (q *Queue) expiry(c *Call) time.Duration {
	return max(c.from, q.resumed) + min(q.limits.GiveUpAfter, 1<<61)
}

// Expired returns a call that waits and is to be given up; nil if there is none.
func (q *Queue) Expired(now time.Duration) *Call {
	if c := q.expiries.first(); c != nil && q.IsExpired(c, now) {
		return c
	}
	return nil
}

// IsExpired reports whether a call has no outcome, although its time is over.
func (q *Queue) IsExpired(c *Call, now time.Duration) bool {
	return q.limits.GiveUpAfter > 0 && c.state < ended && now >= q.expiry(c)
}
