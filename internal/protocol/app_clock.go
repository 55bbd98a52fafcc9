package protocol

import (
	"time"

	"github.com/sheaf-go/sheaf/vnode"
)

// appClock tells the time that a seal writes into its record (I14): that of this machine's clock, but at least the time of the newest
// record plus what has passed since. So a clock that was set back, or is behind that of the last coordinator, does not stop the time.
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
	return c.Want()
}

// read returns the time, and never less than before.
func (c *appClock) read(now time.Duration) vnode.Millis {
	passed := (now - c.since).Truncate(time.Millisecond)
	c.least, c.since = c.least+vnode.Millis(passed.Milliseconds()), c.since+passed
	if c.machine != nil {
		c.least = max(c.least, c.machine())
	}
	return c.least
}
