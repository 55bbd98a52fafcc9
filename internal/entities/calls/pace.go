package calls

import "time"

// rateSlack makes up for a timer that rings late.
const rateSlack = 10 * time.Millisecond

// interval returns the time between two tries under a rate.
func (l Limits) interval() time.Duration {
	return time.Duration(min(float64(time.Second)/l.Rate, 1<<60))
}

// Pace keeps apart the tries of a type with a rate, if several are ready at once.
type Pace struct {
	next time.Duration
}

// Reserve returns when one more try may begin, which may be just before now.
func (p *Pace) Reserve(l Limits, now time.Duration) time.Duration {
	at := p.next
	if at < now-rateSlack {
		// No try was due meanwhile. The slack is for late timers, and would only bring the next try too soon.
		at = now
	}
	p.next = at + l.interval()
	return at
}
