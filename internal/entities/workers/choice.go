package workers

import (
	"cmp"
	"slices"
	"time"
)

// This file chooses the member for an attempt. One on which a function fails at once always has the
// most free slots, so the share of these counts last.

// A member is failing for a type once so many attempts in a row have failed there, each after a success
// elsewhere. So an outage of a service does not count against it. It then comes last, apart from one first
// attempt after each pause, which finds out whether it has recovered. If the others are busy, a retry does.
const (
	failingFrom = 3
	namedFrom   = 6 // a service that fails now and then hardly gets so far

	firstTrialPause   = time.Second
	longestTrialPause = time.Minute
)

// health is what a crew has seen of one type on one member.
type health struct {
	streak    int
	successes uint64        // of all members, when it has last counted a failure or a success
	trialAt   time.Duration // when it is given another chance
}

func (h *health) isFailing() bool { return h.streak >= failingFrom }

func (h *health) planTrial(now time.Duration) {
	h.trialAt = now + min(firstTrialPause<<min(h.streak-failingFrom, 10), longestTrialPause)
}

// Wish is what a call needs of a member.
type Wish struct {
	FailedOn []string                 // the members of its latest failed attempts
	Admits   func(member string) bool // nil if any may do
}

// rank orders the members for one attempt. The lowest is the best.
type rank struct {
	isFailing int
	failures  int // of this call
	isLent    int
	share     float64 // of its slots that are taken
}

// isBefore takes a failing member for one on which the call has failed once. It may have recovered, while the
// one that seems sound has just broken.
func (a rank) isBefore(b rank) bool {
	doubts := a.isFailing + a.failures - b.isFailing - b.failures
	return cmp.Or(doubts, a.isFailing-b.isFailing, a.isLent-b.isLent, cmp.Compare(a.share, b.share)) < 0
}

// Slots counts those of all members for a type.
func (c *Crew) Slots(typeName string) (all, free int) {
	for _, m := range c.members {
		slots := c.slotsOf(m, typeName)
		all += slots
		free += max(slots-m.taken[typeName], 0)
	}
	return all, free
}

// slotsOf returns those that the crew may use. A member of another version of the app lends its slots only
// while one of the crew's own is closing: that keeps its version in charge for as long as its attempts take.
func (c *Crew) slotsOf(m *member, typeName string) int {
	isClosing := func(o *member) bool { return o.leaves && !c.isOfOtherVersion(o) }
	if c.isOfOtherVersion(m) && (!m.lends[typeName] || !slices.ContainsFunc(c.members, isClosing)) {
		return 0
	}
	return min(m.slots[typeName], mostSlots)
}

// EndLending gives the seat's member no further attempts of its type, until it is greeted anew.
func (s *Seat) EndLending() { delete(s.on.lends, s.typeName) }

func (c *Crew) isOfOtherVersion(m *member) bool { return m.peer.AppVersion != c.version }

// Take returns a seat on the best member; nil if none is free that the call may have. Members of equal
// rank take turns.
func (c *Crew) Take(typeName string, wish Wish, now time.Duration) *Seat {
	c.tickets++
	var best *member
	var bestRank rank
	for i := range uint64(len(c.members)) {
		m := c.members[(c.tickets+i)%uint64(len(c.members))]
		if r, fits := c.rankOf(m, typeName, wish, now); fits && (best == nil || r.isBefore(bestRank)) {
			best, bestRank = m, r
		}
	}
	if best == nil {
		return nil
	}
	if h := best.healthOf(typeName); h.isFailing() {
		h.planTrial(now)
	}
	seat := best.seat(typeName, Ticket{c.term, c.tickets})
	seat.isLent = c.isOfOtherVersion(best)
	return seat
}

func (c *Crew) rankOf(m *member, typeName string, wish Wish, now time.Duration) (r rank, fits bool) {
	slots := c.slotsOf(m, typeName)
	if m.taken[typeName] >= slots || wish.Admits != nil && !wish.Admits(m.peer.Instance) {
		return r, false
	}
	r.share = float64(m.taken[typeName]) / float64(slots)
	for _, id := range wish.FailedOn {
		if id == m.peer.Instance {
			r.failures++
		}
	}
	if c.isOfOtherVersion(m) {
		r.isLent = 1
	}

	// While the others are busy, a failing member would use up the attempts of all calls that wait.
	h := m.healthOf(typeName)
	if h.isFailing() && r.failures > 0 && now < h.trialAt && c.hasSoundMember(typeName) {
		return r, false
	}
	if h.isFailing() && (now < h.trialAt || len(wish.FailedOn) > 0) {
		r.isFailing = 1
	}
	return r, true
}

func (c *Crew) hasSoundMember(typeName string) bool {
	return slices.ContainsFunc(c.members, func(m *member) bool {
		return c.slotsOf(m, typeName) > 0 && !m.healthOf(typeName).isFailing()
	})
}

func (m *member) healthOf(typeName string) *health {
	if m.health[typeName] == nil {
		m.health[typeName] = new(health)
	}
	return m.health[typeName]
}

// NoteSuccess follows an attempt with a result.
func (c *Crew) NoteSuccess(s *Seat) {
	c.successes[s.typeName]++
	*s.on.healthOf(s.typeName) = health{successes: c.successes[s.typeName]}
}

// NoteFailure follows a failed attempt of a call that has failed on no other member.
func (c *Crew) NoteFailure(s *Seat, now time.Duration) {
	h := s.on.healthOf(s.typeName)
	if h.successes == c.successes[s.typeName] {
		return
	}
	h.successes = c.successes[s.typeName]
	h.streak++
	if h.isFailing() {
		h.planTrial(now)
	}
}

// Failing returns the members that an operator should look at for a type, in their order.
func (c *Crew) Failing(typeName string) (all []string) {
	for _, m := range c.members {
		if m.healthOf(typeName).streak >= namedFrom {
			all = append(all, m.peer.Instance)
		}
	}
	slices.Sort(all)
	return all
}
