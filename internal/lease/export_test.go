package lease

import "time"

// SetClocks gives a party the clocks of a simulated machine.
func (p *Party) SetClocks(read func() (monotonic, wall time.Time)) {
	p.now = func() instant {
		monotonic, wall := read()
		return instant{monotonic: monotonic, wall: wall}
	}
}
