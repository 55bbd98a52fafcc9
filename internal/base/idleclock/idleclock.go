// Package idleclock lets package sheaftest skip idle time. In virtual time a year costs nothing, but
// its ticks and heartbeats do. So the loops that only look whether something is due wait while their
// [Clock] is in standby, and the clock by which members judge each other's silence stands still.
//
// Timers that have a reason, such as the pause before a retry, run as ever. Whatever brings work ends
// the standby. Outside tests the clock is nil, and then no method waits or locks.
package idleclock

import (
	"context"
	"slices"
	"sync"
	"time"
)

// Clock is shared by all instances of a test. The zero Clock runs.
type Clock struct {
	mu      sync.Mutex    // guards the fields below
	over    chan struct{} // closed when the standby ends; nil outside one
	entered time.Time
	skipped time.Duration // sum of all standbys that have ended
	stirred time.Time
	alarms  []alarm
}

// alarm tells when an instance has work next.
type alarm struct {
	life context.Context
	next func() time.Time // zero if it has none
}

type key struct{}

// With returns a context that carries a clock: that of Open, and then that of its instance.
func With(ctx context.Context, c *Clock) context.Context {
	if c == nil {
		return ctx
	}
	return context.WithValue(ctx, key{}, c)
}

// Of returns the clock of a context; nil if it has none.
func Of(ctx context.Context) *Clock {
	c, _ := ctx.Value(key{}).(*Clock)
	return c
}

// Enter begins a standby, and returns a channel that is closed at its end.
func (c *Clock) Enter() <-chan struct{} {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.over == nil {
		c.over = make(chan struct{})
		c.entered = time.Now()
	}
	return c.over
}

// Leave ends the standby, if there is one.
func (c *Clock) Leave() {
	if c == nil {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.over != nil {
		c.skipped += time.Since(c.entered)
		close(c.over)
		c.over = nil
	}
}

// Stir is Leave for work that no status may show yet. It also puts off the next standby.
func (c *Clock) Stir() {
	if c == nil {
		return
	}
	c.Leave()
	c.mu.Lock()
	defer c.mu.Unlock()
	c.stirred = time.Now()
}

// Stirred returns the time of the newest Stir.
func (c *Clock) Stirred() time.Time {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.stirred
}

// Wait returns once there is no standby, or ctx has ended.
func (c *Clock) Wait(ctx context.Context) { c.WaitOr(ctx, nil) }

// WaitOr is Wait that also returns when it receives from a channel.
func (c *Clock) WaitOr(ctx context.Context, or <-chan struct{}) {
	if c == nil {
		return
	}
	c.mu.Lock()
	over := c.over
	c.mu.Unlock()
	if over == nil {
		return
	}
	select {
	case <-over:
	case <-or:
	case <-ctx.Done():
	}
}

// Now returns the time without all standbys. It is good only for differences.
func (c *Clock) Now() time.Time {
	if c == nil {
		return time.Now()
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.over != nil {
		return c.entered.Add(-c.skipped)
	}
	return time.Now().Add(-c.skipped)
}

// Since returns how long the clock has run since a time that Now returned.
func (c *Clock) Since(t time.Time) time.Duration {
	if c == nil {
		return time.Since(t)
	}
	return c.Now().Sub(t)
}

// Watch adds a function that tells when an instance has work next, until its life ends.
func (c *Clock) Watch(life context.Context, next func() time.Time) {
	if c == nil {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.alarms = slices.DeleteFunc(c.alarms, func(a alarm) bool { return a.life.Err() != nil })
	c.alarms = append(c.alarms, alarm{life, next})
}

// Next returns when any instance has work next, or latest if that is earlier.
func (c *Clock) Next(latest time.Time) time.Time {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, a := range c.alarms {
		if at := a.next(); a.life.Err() == nil && !at.IsZero() && at.Before(latest) {
			latest = at
		}
	}
	return latest
}
