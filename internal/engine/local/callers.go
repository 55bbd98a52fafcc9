package local

import (
	"sync/atomic"
	"time"
)

const (
	// callersLast is how long after a caller has waited others are expected to.
	callersLast = 10 * time.Second
	// tellCallers is the time between two messages to the other members that callers wait here.
	tellCallers = time.Second
)

// Callers knows whether programs wait for epochs, here or at another instance: for an answer, or
// for a flush. Only then do the dealers trade some throughput for quick epochs.
type Callers struct {
	until atomic.Int64 // in Unix nanoseconds, as is told
	told  atomic.Int64
}

// Wait records that a caller of this instance waits. It reports whether the members are to be told.
func (c *Callers) Wait() (tell bool) {
	now, told := time.Now().UnixNano(), c.told.Load()
	if now >= told && now-told < int64(tellCallers) {
		return false
	}
	first := c.told.CompareAndSwap(told, now) // of the callers that come at once
	if !first {
		return false
	}
	c.Heard()
	return true
}

// Heard records that a caller of another instance waits.
func (c *Callers) Heard() { c.until.Store(time.Now().Add(callersLast).UnixNano()) }

// Waiting reports whether callers have waited shortly before a time.
func (c *Callers) Waiting(now time.Time) bool { return now.UnixNano() < c.until.Load() }
