package cluster

import (
	"sync/atomic"
	"time"

	"github.com/sheaf-go/sheaf/internal/base/idleclock"
)

// Suspension notices that this process was suspended for so long that other members may have taken its vnodes. It then does not know
// whether its states are current until it has searched the ledger.
type Suspension struct {
	clock  *idleclock.Clock
	began  time.Time
	limit  time.Duration // longest time between two ticks that is no suspension
	seen   atomic.Int64  // time of the newest tick, since began
	unsure atomic.Bool
	over   time.Time // end of the newest suspension; used only by the follower
	pauses pauses    // used only by the follower
}

// newSuspension takes the setting cluster.quick_suspicion, with which the others wait less for this process.
func newSuspension(quick bool) *Suspension {
	if quick {
		return &Suspension{limit: quickSilence - followerTick}
	}
	return &Suspension{limit: silentDoubt}
}

// begin starts the clock, before any other goroutine looks at it.
func (s *Suspension) begin(clock *idleclock.Clock) { s.clock, s.began = clock, clock.Now() }

// tick records that the process runs now. It reports whether a search is needed.
func (s *Suspension) tick() (unsure bool) {
	now := s.clock.Since(s.began)
	gap := now - time.Duration(s.seen.Load())
	s.pauses.ticked(gap)
	if gap > s.limit {
		s.unsure.Store(true) // before seen: current reads seen first
		s.over = time.Now()
	}
	s.seen.Store(int64(now))
	return s.unsure.Load()
}

// searched records that a search has found the newest record. It counts if it began after the suspension.
func (s *Suspension) searched(began time.Time) {
	if s.tick(); !began.Before(s.over) {
		s.unsure.Store(false)
	}
}

// Current reports whether the process was not suspended, or has searched the ledger since.
func (s *Suspension) Current() bool {
	if s.clock.Since(s.began)-time.Duration(s.seen.Load()) > s.limit {
		s.unsure.Store(true) // the next tick begins a search
	}
	return !s.unsure.Load()
}
