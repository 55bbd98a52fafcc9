package dispatch

import (
	"context"
	"time"

	"github.com/sheaf-go/sheaf/internal/base/backoff"
	"github.com/sheaf-go/sheaf/internal/entities/workers"
)

// knockEvery is the pause between two looks at the address of an absent member.
const knockEvery = 250 * time.Millisecond

// watch gives each absence a goroutine, which ends it unless the member returns. It needs the lock.
func (c *crew) watch(all []workers.Absence) {
	for _, a := range all {
		for _, lost := range c.rules.LoseShort(a) {
			c.pass(lost)
		}
		grace := a.Grace(c.env.clock())
		c.env.goroutines.Go(func() {
			c.awaitEnd(a, grace)
			c.lose(a)
		})
	}
}

// awaitEnd returns once the member's process has ended, the grace is over, or the member is back.
func (c *crew) awaitEnd(a workers.Absence, grace time.Duration) {
	ctx, cancel := context.WithTimeout(c.ctx, grace)
	defer cancel()
	for c.lasts(a) && !c.env.HasEnded(ctx, a.Member()) {
		if backoff.Pause(ctx, knockEvery) != nil {
			return
		}
	}
}

func (c *crew) lasts(a workers.Absence) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.rules.Lasts(a)
}

func (c *crew) lose(a workers.Absence) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.ctx.Err() != nil {
		return // the next term knows no more of the member than this one
	}
	for _, lost := range c.rules.Lose(a) {
		c.pass(lost)
	}
}

func (c *crew) missesAttempts() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.rules.MissesAttempts()
}
