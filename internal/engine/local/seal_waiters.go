package local

import (
	"sync"
	"time"
)

// An epoch waits for callers for at most half of the time that the last one took to be stored, and no longer than they need to ask again.
const (
	gatherLeast = time.Millisecond
	gatherEach  = 10 * time.Microsecond
)

// Gathered tells the checkpointer that the callers are back.
type Gathered struct{}

// SealWaiters counts the events whose senders wait for a seal. Callers who get their answers mostly ask
// again at once. If the next epoch began without them, they would split into two groups that take
// turns, and each answer would take two epochs.
type SealWaiters struct {
	system *System

	mu       sync.Mutex // guards the fields below
	captured int        // in the captures of the last cut
	cutAt    time.Time
	missing  int // callers that the last seal has answered, less those that came since
	until    time.Time
	awaited  bool
}

// Ask counts events that a vnode has applied.
func (c *SealWaiters) Ask(n int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.missing -= n; c.awaited && c.missing <= 0 {
		c.awaited = false
		c.system.TellCheckpointer(Gathered{})
	}
}

// Cut records that all vnodes have captured, with so many of these events.
func (c *SealWaiters) Cut(n int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.captured, c.cutAt = n, time.Now()
}

// Sealed records that their callers are about to get answers.
func (c *SealWaiters) Sealed() {
	c.mu.Lock()
	defer c.mu.Unlock()
	now := time.Now()
	c.until = now.Add(min(now.Sub(c.cutAt)/2, gatherLeast+time.Duration(c.captured)*gatherEach))
	c.missing, c.captured = c.captured, 0
}

// Await returns how long the captures of an attempt should wait. If the callers are back sooner, the checkpointer gets [Gathered].
func (c *SealWaiters) Await() time.Duration {
	c.mu.Lock()
	defer c.mu.Unlock()
	left := time.Until(c.until)
	if c.awaited = c.missing > 0 && left > 0; !c.awaited {
		return 0
	}
	return left
}
