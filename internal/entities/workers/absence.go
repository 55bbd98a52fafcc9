package workers

import (
	"slices"
	"time"

	"github.com/sheaf-go/sheaf/vnode"
)

// A record leaves a member out after a short silence, since to move vnodes is cheap to undo. To repeat its
// attempts is not. So the crew keeps their seats until the member returns, its process is known to have
// ended, or the grace is over. The shell finds out the last two.

// Grace is the longest that a crew waits for an absent member. That keeps its attempts at least as long.
const Grace = OrphanedAfter

// longestShort is the default Timeout.
const longestShort = 30 * time.Second

// IsShort reports whether an attempt with some Timeout gets no grace: the wait would cost its caller more
// than the repetition. A timeout of 0 is unknown.
func IsShort(timeout time.Duration) bool { return timeout > 0 && timeout <= longestShort }

// Absence is that of a member which has seats, or which may run attempts that it has not named.
type Absence struct{ of *member }

// Member returns the one that is absent. It never changes.
func (a Absence) Member() vnode.Member { return a.of.peer }

// Grace returns how long the crew is to wait. An attempt that has timed out is not worth waiting for.
func (a Absence) Grace(now time.Duration) (grace time.Duration) {
	if a.of.awaited {
		return Grace
	}
	for _, seat := range a.of.seats {
		age := now - seat.beginsBy
		if seat.timeout == 0 || seat.timeout > age+Grace {
			return Grace
		}
		grace = max(grace, seat.timeout-age)
	}
	return grace
}

// Miss takes the members of the term before, and returns the absences of those that this term began without.
func (c *Crew) Miss(before []vnode.Member) (all []Absence) {
	for _, peer := range before {
		if c.find(peer) == nil {
			all = append(all, c.beginAbsence(&member{link: link{peer: peer}, awaited: true}))
		}
	}
	return all
}

func (c *Crew) beginAbsence(m *member) Absence {
	c.absent = append(c.absent, m)
	return Absence{m}
}

// Lasts reports whether the member has neither returned nor been lost.
func (c *Crew) Lasts(a Absence) bool { return slices.Contains(c.absent, a.of) }

// MissesAttempts reports whether an absent member may run attempts of earlier terms.
func (c *Crew) MissesAttempts() bool {
	return slices.ContainsFunc(c.absent, func(m *member) bool { return m.awaited })
}

// Lose ends an absence without a return, and returns the member's seats.
func (c *Crew) Lose(a Absence) []News {
	c.absent = slices.DeleteFunc(c.absent, func(m *member) bool { return m == a.of })
	return a.of.loseSeats(Word{Kind: Lost, Leaves: a.of.leaves})
}

// LoseShort begins an absence. It returns the seats that get no grace, while the others stay.
func (c *Crew) LoseShort(a Absence) (all []News) {
	for ticket, seat := range a.of.seats {
		if IsShort(seat.timeout) {
			delete(a.of.seats, ticket)
			all = append(all, News{Word{Kind: Lost, Leaves: a.of.leaves}, seat})
		}
	}
	return all
}

func (m *member) loseSeats(lost Word) (all []News) {
	for _, seat := range m.seats {
		all = append(all, News{lost, seat})
	}
	m.seats = nil
	return all
}

// welcomeBack follows the Hello of a member. The attempts that it has named keep their seats, and are no
// longer among m.named. Any other has ended, and its last word was lost with the link.
func (c *Crew) welcomeBack(m *member) (ended []News) {
	for _, earlier := range c.absent {
		if !isSame(earlier.peer, m.peer) {
			continue
		}
		m.named = slices.DeleteFunc(m.named, func(w Word) bool {
			seat := earlier.seats[w.Ticket]
			if seat != nil {
				seat.moveTo(m)
			}
			return seat != nil
		})
		ended = append(ended, earlier.loseSeats(Word{Kind: Lost, IsOver: true})...)
	}
	c.absent = slices.DeleteFunc(c.absent, func(earlier *member) bool { return isSame(earlier.peer, m.peer) })
	return ended
}

// moveTo puts a seat on the new link of its member.
func (s *Seat) moveTo(m *member) {
	delete(s.on.seats, s.ticket)
	s.on = m
	m.seats[s.ticket] = s
	if !s.isVacated {
		m.taken[s.typeName]++
	}
	if s.isCancelled { // the old link may not have carried that
		s.Tell(Cancel)
	}
}
