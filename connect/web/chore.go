package web

import (
	"sync"
	"time"
)

// chore runs a function again and again. Between two runs it has no goroutine, whose stack each of many
// idle streams would pay for. The zero chore has not started.
type chore struct {
	active sync.WaitGroup // from start until no run is due or under way

	mu        sync.Mutex // guards the fields below
	timer     *time.Timer
	isStopped bool
}

// start lets a function run after a time, and then after each time that it returns.
func (c *chore) start(first time.Duration, run func() (next time.Duration)) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.active.Add(1)
	c.timer = time.AfterFunc(first, func() { c.repeatAfter(run()) })
}

func (c *chore) repeatAfter(pause time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.isStopped {
		c.active.Done()
		return
	}
	c.timer.Reset(pause)
}

// stop waits for a run that is under way. No other follows.
func (c *chore) stop() {
	c.mu.Lock()
	c.isStopped = true
	if c.timer != nil && c.timer.Stop() {
		c.active.Done()
	}
	c.mu.Unlock()
	c.active.Wait()
}
