package protocol

import (
	"time"

	"github.com/sheaf-go/sheaf/internal/base/slew"
	"github.com/sheaf-go/sheaf/vnode"
)

// appClock tells the time that a seal writes into its record (I14): that of this machine's clock. If
// that was set back, or is behind the clock of the last coordinator, the time goes on from the newest
// record, a little more slowly, until the two agree.
type appClock struct {
	machine func() vnode.Millis // nil: time goes on from the newest record
	least   vnode.Millis        // the time is at least this
	since   time.Duration       // time of the rules at which it was
}

// Due reports that a wake-up is due at a time. If this coordinator's clock has not passed that time yet, nothing happens: the members
// repeat the report until the wake-up has run.
func (c *CoordinatorRules) Due(at vnode.Millis) []Effect {
	if c.attempts.open != nil || c.clock.read(c.now) < at {
		return nil
	}
	if at <= c.rec.Clock {
		return c.Want()
	}
	if c.events.awaits(c.rec, at, c.program.Sends, c.now) || c.backlogs.awaits(c.rec, at, c.now) {
		return nil // no epoch would reach that time
	}
	return c.Want()
}

// read returns the time, and never less than before.
func (c *appClock) read(now time.Duration) vnode.Millis {
	if c.machine == nil {
		return c.least + vnode.Millis((now - c.since).Milliseconds())
	}
	machine := c.machine()
	if ahead := c.least + vnode.Millis(slew.Passed(now-c.since)); ahead > machine {
		return ahead
	}
	c.least = machine
	c.since = now
	return machine
}
