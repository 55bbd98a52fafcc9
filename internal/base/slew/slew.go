// Package slew brings the app's time back to a machine's clock that it is ahead of.
//
// The app's time must not go back, since timers have run by it. Nor may it stand still, since no
// timer would run until the clock has caught up. So it goes on a little more slowly.
package slew

import "time"

// Passed returns how many milliseconds a time that is ahead advances within d. It loses a tenth, so
// a lead of one minute is gone after ten.
func Passed(d time.Duration) int64 { return (d - d/10).Milliseconds() }
