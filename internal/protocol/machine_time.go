package protocol

import (
	"slices"
	"time"

	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/vnode"
)

// Time that Sheaf has lost never decides between an event and a timer (I14). So the time of an app that goes by
// the machine's clock is the earliest of these:
//
//   - that clock;
//   - the time up to which a source is read, if that has once said that it is caught up;
//   - the time that the vnodes hold for the events of such sources, which are in flight or wait in an entity;
//   - in the first seal after an outage, the time of the seal before.

// Backlogs says that the timers of an app go by the machine's clock, and wait for the backlogs of its sources.
type Backlogs struct {
	Idle time.Duration // see [EventTime]
}

// backlogClock applies that rule. Nil: the app has no timers, or it has an [eventClock].
type backlogClock struct {
	sourceNews
	heldBy string // the source for which a timer may wait
}

func newBacklogClock(b *Backlogs, r *reports, unread *unreadSources) *backlogClock {
	if b == nil {
		return nil
	}
	return &backlogClock{sourceNews: sourceNews{idleAfter: b.Idle, reports: r, unread: unread}}
}

// usualLag is more than a source that is well lies behind the clock.
const usualLag vnode.Millis = 10_000

// seal lowers the time of the record n, which follows rec and has that of the machine.
func (c *backlogClock) seal(n, rec *backend.Record, earliest vnode.Millis, now time.Duration) {
	c.looked = now
	c.heldBy = ""
	if !n.KnowsBacklogs() {
		return
	}

	usual := n.Clock - usualLag
	for _, cut := range n.Cuts {
		if cut.CaughtUp == 0 || cut.CaughtUp >= n.Clock || cut.Ended || c.isIdle(n.Assignment, cut) {
			continue
		}
		n.Clock = cut.CaughtUp
		if cut.CaughtUp < usual {
			c.heldBy = cut.Source
		}
	}
	n.Clock = rec.Clock.Later(n.Clock.Earlier(earliest))
}

// awaits reports whether a source would keep the next epoch from reaching a time.
func (c *backlogClock) awaits(rec *backend.Record, at vnode.Millis, now time.Duration) bool {
	if c == nil {
		return false
	}
	c.looked = now
	i := slices.IndexFunc(rec.Cuts, func(cut backend.Cut) bool {
		return cut.CaughtUp != 0 && c.holdsBefore(rec.Assignment, cut, cut.CaughtUp, at)
	})
	if i >= 0 {
		c.heldBy = rec.Cuts[i].Source
	}
	return i >= 0
}

// outages finds the seals that end an outage. The commands that it has interrupted then get the lost time as
// their lead; see package queues.
type outages struct {
	sealedFor  []vnode.Member // the members at the last seal of this term; nil before the first
	wasOverdue bool           // that seal was
	isOverdue  bool           // the one that is being created is
}

// sealed follows each seal.
func (o *outages) sealed(rec *backend.Record) {
	o.sealedFor = rec.Assignment.Members
	o.wasOverdue = o.isOverdue
}

// sealOutage keeps the time of the record before, if the seal n ends an outage. Otherwise timers would fire
// before the vnodes have found the commands that hold them back.
func (c *CoordinatorRules) sealOutage(n *backend.Record) {
	o := &c.outages
	machine := c.clock.read(c.now)
	o.isOverdue = c.keysUntil != 0 && c.rec.KeyClock.At(int64(machine)) > c.keysUntil

	// A store that is always overdue is slow and not out, or the time would stand for good.
	hasEnded := o.isOverdue && !o.wasOverdue || !slices.Equal(o.sealedFor, n.Assignment.Members)
	if !hasEnded || !c.hasLeads() || c.rec.Clock == 0 || !n.MayKnowBacklogs() {
		return
	}
	n.Clock = c.rec.Clock
	n.Outage = vnode.Outage{Epoch: n.Epoch, From: n.Clock, Until: machine}
}

// hasLeads reports whether keys send events, and the time may wait for these while it goes by the machine's clock.
func (c *CoordinatorRules) hasLeads() bool {
	if c.events != nil {
		return c.program.Sends && c.events.Untimed
	}
	return c.program.Sends && c.backlogs != nil && c.rec.KnowsBacklogs()
}
