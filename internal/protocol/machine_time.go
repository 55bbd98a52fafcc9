package protocol

import (
	"slices"
	"time"

	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/internal/ledger"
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
	Idle  time.Duration // see [EventTime]
	Leads bool          // the app has entities, whose commands keep a lead
}

// backlogClock applies that rule. Nil: the app has no timers, or it has an [eventClock].
type backlogClock struct {
	sourceNews
	heldBy string // the source for which a timer may wait

	began       time.Duration   // the term
	earlierEnds map[string]bool // those of the [CoordinatorRules]
}

func (c *CoordinatorRules) newBacklogClock() *backlogClock {
	b := c.limits.Backlogs
	if b == nil {
		return nil
	}
	news := sourceNews{idleAfter: b.Idle, reports: c.reports, unread: c.unread}
	return &backlogClock{sourceNews: news, began: c.now, earlierEnds: c.earlierEnds}
}

// attachTime is how long timers wait after a start for a source that has ended before. A job attaches that
// again, and may find new events. A program that has once imported a file never does.
const attachTime = 10 * time.Second

// counts reports whether timers wait for a source, unless it is idle.
func (c *backlogClock) counts(cut *backend.Cut) bool {
	mayComeBack := c.looked-c.began < attachTime && c.earlierEnds[cut.Source]
	return cut.CaughtUp != 0 && (!cut.Ended || mayComeBack)
}

// usualLag is more than a source that is well lies behind the clock.
const usualLag vnode.Millis = 10_000

// seal lowers the time of the record n, which follows rec and has that of the machine.
func (c *backlogClock) seal(n, rec *ledger.Record, earliest vnode.Millis, now time.Duration) {
	c.looked = now
	c.heldBy = ""
	if !n.KnowsBacklogs() {
		return
	}

	usual := n.Clock - usualLag
	for _, cut := range n.Cuts {
		if !c.counts(&cut) || cut.CaughtUp >= n.Clock || c.isIdle(n.Assignment, cut) {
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
func (c *backlogClock) awaits(rec *ledger.Record, at vnode.Millis, now time.Duration) bool {
	if c == nil {
		return false
	}
	c.looked = now
	i := slices.IndexFunc(rec.Cuts, func(cut backend.Cut) bool {
		return c.counts(&cut) && c.holdsBefore(rec.Assignment, cut, cut.CaughtUp, at)
	})
	if i >= 0 {
		c.heldBy = rec.Cuts[i].Source
	}
	return i >= 0
}

// shortestOutage is how much longer than usual an epoch may take, before that is an outage. A false alarm only makes
// timers late by the time that the epoch has taken.
const shortestOutage = time.Second

// outages finds the seals that end an outage: the first of a term or of other members, and one that is overdue.
// The commands that it has interrupted then get the lost time as their lead; see package queues.
type outages struct {
	sealedFor []vnode.Member // the members at the last seal of this term; nil before the first
	isOwed    bool           // an epoch is wanted or open
	owedSince time.Duration

	// How long the seals were owed: the one that is being created, and the two before it.
	took, tookLast, tookEarlier time.Duration
}

// isOverdue reports whether the seal that is being created has taken too long.
//
// A store that is always overdue is slow and not out, or the time would stand for good. One long epoch does not make
// that usual, since a store may return for a single write.
func (o *outages) isOverdue(interval time.Duration) bool {
	usual := min(o.tookLast, o.tookEarlier)
	return o.took > max(usual, interval)+shortestOutage
}

// owe notes that an epoch is wanted.
func (o *outages) owe(now time.Duration) {
	if !o.isOwed {
		o.isOwed = true
		o.owedSince = now
	}
}

// sealed follows the creation of a seal, which has begun at some time.
func (o *outages) sealed(rec *ledger.Record, began, now time.Duration) {
	o.sealedFor = rec.Assignment.Members
	o.tookEarlier = o.tookLast
	o.tookLast = o.took

	// If the store has held the record up, that outage has begun after its time was set. The next seal ends it.
	o.isOwed = now-began > shortestOutage
	o.owedSince = began
}

// sealOutage keeps the time of the record before, if the seal n ends an outage. Otherwise timers would fire
// before the vnodes have found the commands that hold them back.
func (c *CoordinatorRules) sealOutage(n *ledger.Record) {
	o := &c.outages
	o.took = c.now - o.owedSince
	hasEnded := o.isOverdue(c.limits.Interval) || !slices.Equal(o.sealedFor, n.Assignment.Members)
	if !hasEnded || !c.hasLeads() || c.rec.Clock == 0 || !n.MayKnowBacklogs() {
		return
	}
	n.Clock = c.rec.Clock
	n.Outage = vnode.Outage{Epoch: n.Epoch, From: n.Clock, Until: c.clock.read(c.now)}
}

// hasLeads reports whether keys send events, and the time may wait for these while it goes by the machine's clock.
func (c *CoordinatorRules) hasLeads() bool {
	if c.events != nil {
		return c.program.Sends && c.events.Untimed
	}
	return c.program.Sends && c.backlogs != nil && c.rec.KnowsBacklogs()
}
