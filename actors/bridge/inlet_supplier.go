package bridge

import (
	"fmt"
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/actors/bridge/internal/demand"
)

// A producer polls its inlet for demands, so that the inlet need not know where it is, and never
// sends a demand before the producer has handled the last one.
const (
	supplyHold     = time.Second     // for which an inlet keeps a poll that it has no news for
	supplyPatience = 3 * time.Second // for which a producer waits for the reply
	supplyLease    = 5 * time.Second // of silence, after which another producer may take over
)

// supplier is the producer, as its inlet knows it.
type supplier struct {
	name  string    // its PID; empty before the first poll
	heard time.Time // of its last poll
	// active is the time of that, or of the last progress: a producer does not poll while it works on a
	// demand. At first it is the start of the inlet.
	active  time.Time
	knows   uint64     // the sealed number that it has been told
	replyTo *actor.PID // nil unless a poll waits
}

// take keeps a poll, unless another producer holds the lease. If anew is true, the producer may have
// missed earlier demands.
func (s *supplier) take(c actor.Context, poll supplying) (anew bool, err error) {
	other := poll.Producer != s.name
	if other && s.name != "" && time.Since(s.active) < supplyLease {
		return false, fmt.Errorf("%w: actor %.200q supplies the inlet, so %.200q gets no demand until that "+
			"one is gone: give each sequence of messages an inlet of its own",
			sheaf.ErrAttached, s.name, poll.Producer)
	}
	now := time.Now()
	*s = supplier{name: poll.Producer, heard: now, active: now, knows: poll.Sealed, replyTo: c.Sender()}
	return other || poll.Anew, nil
}

// serve answers the waiting poll if there is news or its time is up. It returns how soon it must be
// called again.
func (s *supplier) serve(c actor.Context, w *demand.Window, sealed uint64, now time.Time) time.Duration {
	if s.replyTo == nil {
		return supplyHold
	}
	ranges := w.Demand(now)
	if len(ranges) == 0 && sealed != s.knows {
		ranges = []demand.Range{{From: w.Demanded() + 1, To: w.Demanded()}} // empty
	}
	wait := s.heard.Add(supplyHold).Sub(now)
	if len(ranges) > 0 || wait <= 0 {
		s.answer(c, reply{Demand: &demanding{ranges[:min(len(ranges), mostRanges)], sealed}})
		return supplyHold
	}
	if due, missing := w.Due(); missing {
		return min(wait, due.Sub(now))
	}
	return wait
}

// mostRanges keeps a reply within a frame. The numbers of further ranges are demanded as if they were lost.
const mostRanges = 1 << 14

// answer ends the waiting poll, if there is one.
func (s *supplier) answer(c actor.Context, r reply) {
	if s.replyTo != nil {
		c.Send(s.replyTo, r.frame())
		s.replyTo = nil
	}
}
