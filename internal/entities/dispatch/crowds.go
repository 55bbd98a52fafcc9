package dispatch

import (
	"time"

	"github.com/sheaf-go/sheaf/internal/entities/calls"
	"github.com/sheaf-go/sheaf/internal/entities/workers"
)

// Each epoch in which an entity takes an outcome or a report writes all its calls. So if it has many,
// those wait until they are a share of its calls: n calls then write about crowdShare times their
// size, and not n/2 times. The methods of this file need the scheduler's lock.

const (
	crowdShare = 16
	// An outcome waits at most holdPerCall for each call of its entity, up to longestHold. After a
	// crash in that time, its call is made again.
	holdPerCall = 5 * time.Millisecond
	longestHold = 10 * time.Second
)

// crowd is the calls of one type of an entity that has many.
type crowd struct {
	calls int
	held  []outcome
	timer *time.Timer // set while any is held
}

func (s *scheduler) joinCrowd(c *calls.Call) {
	if c.Crowded || c.Ended() {
		return
	}
	if s.crowds[c.Key] == nil {
		s.crowds = setIn(s.crowds, c.Key, &crowd{})
	}
	s.crowds[c.Key].calls++
	c.Crowded = true
}

// leaveCrowd follows the end of a call.
func (s *scheduler) leaveCrowd(c *calls.Call) {
	if !c.Crowded {
		return
	}
	c.Crowded = false
	all := s.crowds[c.Key]
	all.calls--
	if len(all.held)*crowdShare >= all.calls {
		s.flush(all)
	}
	if all.calls == 0 {
		delete(s.crowds, c.Key)
	}
}

// post hands an outcome or a report to the outbox, at once or with others of its entity.
func (s *scheduler) post(p outcome) {
	s.undelivered.count++
	s.undelivered.bytes += len(p.Body)
	s.batch(p)
}

// batch is post for an outcome that is counted. Those that members hold go together too, so they share
// their epochs however many members there are.
func (s *scheduler) batch(p outcome) {
	all := s.crowds[p.Key]
	if all == nil {
		s.send(p)
		return
	}
	all.held = append(all.held, p)
	urgent := p.arrived != nil || s.held || !s.hasAmpleRoom()
	switch {
	case urgent || len(all.held)*crowdShare >= all.calls:
		s.flush(all)
	case all.timer == nil:
		all.timer = time.AfterFunc(min(time.Duration(all.calls)*holdPerCall, longestHold), func() {
			s.mu.Lock()
			defer s.mu.Unlock()
			s.flush(all)
		})
	}
}

func (s *scheduler) flush(all *crowd) {
	if all.timer != nil {
		all.timer.Stop()
		all.timer = nil
	}
	s.send(all.held...)
	all.held = nil
}

func (s *scheduler) send(all ...outcome) {
	here := all[:0]
	for _, p := range all {
		if p.heldAt != nil {
			p.heldAt.tell(workers.Deliver)
		} else {
			here = append(here, p)
		}
	}
	s.env.outbox.add(here...)
}
