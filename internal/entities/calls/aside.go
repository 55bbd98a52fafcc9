package calls

import "time"

// SetAside puts a waiting call aside, where it is neither tried nor given up. It can still be ended.
// SetAside reports false if the call was not waiting.
func (q *Queue) SetAside(c *Call) bool {
	if c.state >= running {
		return false
	}
	q.unqueue(c)
	if c.Failure != nil {
		q.failing--
		c.Failure = nil
	}
	c.state = aside
	q.aside++
	return true
}

// Aside returns the number of calls that are put aside.
func (q *Queue) Aside() int { return q.aside }

// IsAside reports whether the call is put aside.
func (c *Call) IsAside() bool { return c.state == aside }

// Renew lets a waiting call count as made at some time, so that it has all of its GiveUpAfter again.
func (q *Queue) Renew(c *Call, now time.Duration) {
	if c.state >= running {
		return
	}
	q.endWait(c)
	c.since = now
	c.from = now
	q.beginWait(c)
}
