package ingest

import (
	"context"
	"slices"
	"time"

	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/internal/engine/wire"
	"github.com/sheaf-go/sheaf/vnode"
)

// Timers wait until the sources are read up to their time; see protocol/machine_time.go. This file keeps
// how far that is. Only an epoch stores it, and a quiet source asks for none: the coordinator hears of it
// with the member's report, and seals it once a timer is due.

// caughtUp records that every event that the log had at a time is dealt.
func (s *source) caughtUp(at time.Time) {
	d := s.dealer
	if at.IsZero() || !d.times.awaitsBacklogs() {
		return
	}
	upTo := min(vnode.EventMillis(at), vnode.EventMillis(d.now))
	s.stream.CatchUp(upTo)
	if d.times.limits != nil {
		s.stream.See(upTo)
	}
	s.wantTimeSealed()
}

// caughtUpAtEnd lets the timers of the next run wait until the source has reached its end again.
func (s *source) caughtUpAtEnd() {
	if s.dealer.times.backlogs != nil && s.pushed == nil {
		s.caughtUp(s.dealer.now)
	}
}

// longestQuiet bounds how old the sealed time of a quiet source gets in an app of entities. After a crash,
// nothing tells the quiet time before it from the outage, and a stuck command would delay the timers by both.
const longestQuiet = 2 * time.Hour

// wantTimeSealed requests an epoch until the store knows that timers wait for this source, and about how far.
func (s *source) wantTimeSealed() {
	d := s.dealer
	if s.stream == nil || s.stream.CaughtUp() == 0 || !d.known.Rec.MayKnowBacklogs() {
		return
	}
	hasLeads := d.times.backlogs != nil && d.times.backlogs.Leads
	if d.known.View.CaughtUp[s.Source] == 0 || hasLeads && s.stream.UnsealedTime() > longestQuiet {
		d.want()
	}
}

// readUpTo returns the time at which the source holds back the timers; 0 if it has none.
func (s *source) readUpTo() vnode.Millis {
	if s.dealer.times.limits != nil {
		return s.stream.Newest()
	}
	return s.stream.CaughtUp()
}

// passTime follows each look at a source. One that waits for a queue is not caught up, so its time stands. But
// if that queue may itself wait for a timer, the time goes on with the clock.
func (s *source) passTime() {
	d, last := s.dealer, s.waitedAt
	s.waitedAt = time.Time{}
	if !s.awaitsQueue() || !d.fullQueues.NeedsTimers(s.Source) {
		return
	}
	s.waitedAt = d.now
	switch at := s.readUpTo(); {
	case at == 0 && d.times.limits != nil:
		s.caughtUp(d.now) // the app's time has yet to begin
	case at != 0 && !last.IsZero():
		s.caughtUp(at.Time().Add(d.now.Sub(last)))
	}
}

// noteReached follows a look at all sources.
func (d *dealer) noteReached() {
	if !d.times.awaitsBacklogs() {
		return
	}
	var reached vnode.Millis
	for _, s := range d.sources {
		if s.stream != nil && !s.stream.Ended() && s.quietSince(d.times.idleAfter()) == nil {
			reached = reached.Earlier(s.readUpTo())
		}
	}
	d.reached.Store(int64(reached))
}

// Reached returns the earliest time at which a source of this instance holds back the timers; 0 if none does.
func (ss *Sources) Reached() vnode.Millis {
	if d := ss.dealer.Load(); d != nil {
		return vnode.Millis(d.reached.Load())
	}
	return 0
}

const (
	// staleTime is how far the sealed time of a source may lie behind at a close.
	staleTime = 10 * time.Second
	// sealTimeFor bounds the wait for the epoch that renews it.
	sealTimeFor = 2 * time.Second
)

// SealTime stores how far quiet sources are read, as an instance closes. The next start would otherwise take all
// the time since the last epoch for an outage. A failure only makes timers later.
func (ss *Sources) SealTime(ctx context.Context) {
	known := ss.newest.Load()
	stale := ss.Reached() - vnode.Millis(staleTime.Milliseconds())
	isStale := func(c backend.Cut) bool {
		return c.CaughtUp != 0 && c.CaughtUp < stale && known.View.ReaderOf(c.Source) == ss.process.Sender()
	}
	if !slices.ContainsFunc(known.Rec.Cuts, isStale) {
		return
	}

	ctx, cancel := context.WithTimeout(ctx, sealTimeFor)
	defer cancel()
	ss.coordinator.Tell(wire.Hurry{})
	ss.coordinator.Tell(wire.Want{})
	_ = ss.process.Await(ctx, func() bool { return ss.newest.Load().Rec.Epoch > known.Rec.Epoch })
}
