package lease

import "time"

// instant is a reading of both clocks of a machine.
type instant struct {
	monotonic time.Time
	wall      time.Time
}

func readClocks() instant {
	now := time.Now()
	return instant{monotonic: now, wall: now.Round(0)}
}

// since returns the time from an earlier instant. The monotonic clock stands still while a machine sleeps,
// so the wall clock must agree. One that leaps ahead costs a holder only a further win.
func (t instant) since(earlier instant) time.Duration {
	return max(t.monotonic.Sub(earlier.monotonic), t.wall.Sub(earlier.wall))
}
