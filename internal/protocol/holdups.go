package protocol

import (
	"time"

	"github.com/sheaf-go/sheaf/vnode"
)

// This file finds the member for which most epochs wait. It judges only by comparison, so it names
// nobody if all members are slow, or the store is. The heartbeat carries the result, and the member
// that is named decides what to do (cluster/slowness.go).

const (
	heldAtLeast = 400 * time.Millisecond // an attempt that is complete sooner was not held up
	heldFactor  = 4                      // the last member must take so many times as long as the others
	heldCounts  = 2 * time.Second        // most that one attempt counts, so that a large one names nobody
	heldVerdict = 6 * time.Second        // balance of held over other time from which a member is named
	heldRecent  = 10 * time.Second       // time after its last hold-up until it is named no more
	trialLasts  = 10 * time.Minute       // time after a move in which a further hold-up shows that it has not helped
	heldByKeys  = time.Hour              // time without further moves once one has not helped
)

// Holdup names a member that holds up most epochs. The zero value names none.
type Holdup struct {
	Instance string
	// Keys says that the delay has come to this member with the vnodes of another one, which was slow
	// before. So a further move would not help.
	Keys bool
}

// arrivals records whose captures came last in an attempt.
type arrivals struct {
	last     vnode.Member
	lastAt   time.Duration // when its last new capture or rest came
	othersAt time.Duration // the same for all other members; 0 if none has reported
}

func (a *arrivals) arrived(from vnode.Member, now time.Duration) {
	if from != a.last {
		a.last = from
		a.othersAt = a.lastAt
	}
	a.lastAt = now
}

// holdups keeps a balance for one member: the time for which it alone held up attempts, less all other
// time in which attempts were open. Only a member that accounts for most of that time stays ahead.
type holdups struct {
	member    vnode.Member
	balance   time.Duration
	heldAt    time.Duration // end of its last hold-up
	keysUntil time.Duration // see [Holdup].Keys

	aside      vnode.Member  // the last instance that has given up its vnodes for being slow
	trialUntil time.Duration // a slow key may have work only now and then, and so show late
}

// staysAside takes the report of an instance that is no member because it is slow.
func (h *holdups) staysAside(m vnode.Member, now time.Duration) {
	h.aside = m
	h.trialUntil = now + trialLasts
}

// sealed counts an attempt whose record has taken some time. A segment costs about as much as a record,
// so that time shows whether the store is slow for all.
func (h *holdups) sealed(a *attempt, record, now time.Duration) {
	last, others := a.lastAt-a.opened, a.othersAt-a.opened
	held := a.othersAt > 0 && last >= max(heldAtLeast, heldFactor*max(others, record))
	if now-h.heldAt > heldRecent {
		h.balance = 0
	}
	switch {
	case held && (a.last == h.member || h.balance == 0):
		h.member = a.last
		h.heldAt = now
		h.balance = min(h.balance+min(last-others, heldCounts), heldVerdict+heldCounts)
	default:
		h.balance = max(0, h.balance-(now-a.opened))
	}
}

// Holdup returns the member that holds up most epochs. It is no method, since those of
// [CoordinatorRules] are public.
func (c *CoordinatorRules) Holdup() Holdup {
	h := &c.holdups
	if h.balance < heldVerdict || c.now-h.heldAt > heldRecent {
		return Holdup{}
	}
	if c.now < h.trialUntil && h.aside != h.member {
		h.keysUntil = c.now + heldByKeys
	}
	return Holdup{Instance: h.member.Instance, Keys: c.now < h.keysUntil}
}

// spares reports whether the cluster does without an instance that calls itself slow. Another member
// must be able to take its vnodes, and each of its sources: a slow input is better than none.
func (s *assigner) spares(slow MemberReport) bool {
	if !slow.Slow || s.decidesVersion(slow.From) {
		return false
	}
	standsIn := func(can func(MemberReport) bool) bool {
		for _, m := range s.rec.Assignment.Members {
			other, heard := s.reports.of(m)
			if heard && !other.Slow && !other.Leaving && !other.storeless() && s.serves(m) && can(other) {
				return true
			}
		}
		return false
	}
	for _, source := range s.rec.Assignment.Sources {
		reader, _ := s.rec.Assignment.Reader(source.Source)
		if reader == slow.From && !standsIn(func(other MemberReport) bool { return other.reads(source) }) {
			return false
		}
	}
	for _, offer := range slow.Offers {
		source := vnode.SourceOwner{Source: offer.Source, Log: offer.Log}
		if !standsIn(func(other MemberReport) bool { return other.reads(source) }) {
			return false
		}
	}
	return standsIn(func(MemberReport) bool { return true })
}

// decidesVersion reports whether other versions of the app would have the majority without the slow
// instances, of which one is given. A delay is no reason to migrate the states.
func (s *assigner) decidesVersion(slow vnode.Member) bool {
	lead := 0
	for _, report := range s.reports.newest {
		switch {
		case report.Leaving || report.storeless():
		case !s.serves(report.From):
			lead--
		case !report.Slow:
			lead++
		}
	}
	return s.serves(slow) && lead < 0
}
