package calls

import "time"

// Shelve puts a waiting call aside, where it is neither tried nor given up. It can still be ended.
// Shelve reports false if the call was not waiting.
func (q *Queue) Shelve(c *Call) bool {
	if c.state >= running {
		return false
	}
	q.unqueue(c)
	if c.Failure != nil {
		q.failing--
		c.Failure = nil
	}
	c.state = shelved
	q.shelved++
	return true
}

// Shelved returns the number of calls that are put aside.
func (q *Queue) Shelved() int { return q.shelved }

// IsShelved reports whether the call is put aside.
func (c *Call) IsShelved() bool { return c.state == shelved }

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
