package ingest

import "time"

const (
	// lateForLong outlasts the queues that dealers have built while no caller waited.
	lateForLong = 2 * backAtLeisure
	// patiencePeriod is the time between two checks whether batches still need more time.
	patiencePeriod = 30 * time.Second
)

// patience gives batches more time if they stay late with the least window. They then wait for the
// network or for blocked turns, and not for each other, so a small window gains nothing.
//
// The queue of another member's dealer makes them late too. Dealers that took it for a slow network
// would outbid each other, and replies would wait ever longer.
type patience struct {
	lateSince time.Time     // end of the first of the late rounds in a row; zero for none
	quickest  time.Duration // of those rounds

	granted time.Duration
	until   time.Time
}

// at returns the least time that a batch gets.
func (p *patience) at(now time.Time) time.Duration {
	if now.Before(p.until) {
		return p.granted
	}
	return 0
}

// recordLate takes the time of a round that was late with the least window.
func (p *patience) recordLate(took time.Duration, now time.Time) {
	if p.lateSince.IsZero() {
		p.lateSince = now
		p.quickest = took
	}
	p.quickest = min(p.quickest, took)
	if now.Sub(p.lateSince) < lateForLong {
		return
	}
	p.granted = 2 * p.quickest
	// All members check at the same time of day, so that none measures the queue of another.
	p.until = now.Truncate(patiencePeriod).Add(patiencePeriod)
	p.forgetLate()
}

func (p *patience) forgetLate() { p.lateSince = time.Time{} }
