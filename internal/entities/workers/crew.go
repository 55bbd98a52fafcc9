package workers

import (
	"slices"
	"time"

	"github.com/sheaf-go/sheaf/vnode"
)

const (
	// HelloWait is how long a new term waits for a member to name its attempts.
	HelloWait = 3 * time.Second
	// mostSlots keeps sums of slots from overflowing.
	mostSlots = 1 << 20
)

// Crew is what one term knows of the members: their slots, and the attempts in them.
type Crew struct {
	term    uint64
	version int // of the coordinator's app
	began   time.Duration
	members []*member
	tickets uint64
}

type member struct {
	link
	since   uint64        // see [vnode.Assignment]
	ahead   time.Duration // of its clock over the crew's, less the delay of a packet
	awaited bool          // it may run attempts that the crew does not know
	deaf    bool          // it has left, or its release knows no links
	named   []Word        // its attempts, until its Hello
	slots   map[string]int
	taken   map[string]int
	seats   map[Ticket]*Seat // from their Begin to their last word
}

// Seat is the place of one attempt on a member. It takes a slot until [Seat.Vacate].
type Seat struct {
	on       *member
	typeName string
	ticket   Ticket
	returned bool
}

// News is a word of a member, with the seat that it concerns; nil if it concerns none. After its Begin or
// Running, a seat gets Refused, Failed or Lost; or else Returned, and then Stored or Lost.
type News struct {
	Word
	Seat *Seat
}

// NewCrew returns the crew of a term that begins with an assignment, under a version of the app.
func NewCrew(term uint64, version int, a vnode.Assignment, now time.Duration) *Crew {
	c := &Crew{term: term, version: version, began: now}
	c.Follow(a)
	for _, m := range c.members {
		m.awaited = true
	}
	return c
}

// Follow links to the members that are new, and returns the seats of those that are gone. A member that
// was left out for a while counts as both.
func (c *Crew) Follow(a vnode.Assignment) (lost []News) {
	for _, m := range c.members {
		if m.isIn(a) {
			continue
		}
		m.deaf = true
		for _, seat := range m.seats {
			lost = append(lost, News{Word{Kind: Lost}, seat})
		}
		m.seats = nil
	}
	c.members = slices.DeleteFunc(c.members, func(m *member) bool { return !m.isIn(a) })

	for _, peer := range a.Members {
		if c.find(peer) != nil {
			continue
		}
		m := &member{since: a.SinceOf(peer), taken: map[string]int{}, seats: map[Ticket]*Seat{}}
		m.link = link{id: LinkID{c.term, a.Version}, peer: peer}
		m.say(Word{Kind: Ask})
		c.members = append(c.members, m)
	}
	return lost
}

func (m *member) isIn(a vnode.Assignment) bool {
	return slices.Contains(a.Members, m.peer) && a.SinceOf(m.peer) == m.since
}

func (c *Crew) find(peer vnode.Member) *member {
	for _, m := range c.members {
		if isSame(m.peer, peer) {
			return m
		}
	}
	return nil
}

func isSame(a, b vnode.Member) bool {
	return a.Instance == b.Instance && a.Incarnation == b.Incarnation
}

// Excuse neither asks nor awaits a member any more, since its release knows no links.
func (c *Crew) Excuse(peer vnode.Member) {
	if m := c.find(peer); m != nil {
		m.deaf = true
		m.awaited = false
	}
}

// Hear takes a packet of a member.
func (c *Crew) Hear(from vnode.Member, p *Packet, now time.Duration) (all []News) {
	m := c.find(from)
	if m == nil || m.id != p.Link {
		return nil
	}
	m.ahead = p.Clock - now
	for _, w := range m.hear(p, now) {
		switch seat := m.seats[w.Ticket]; {
		case w.Kind == Running:
			m.named = append(m.named, w)
		case w.Kind == Hello:
			all = append(all, c.greet(m, w)...)
		case w.Kind == Leaving:
			m.slots = nil
		case seat == nil:
		case w.Kind == Returned && !seat.returned:
			seat.returned = true
			all = append(all, News{w, seat})
		case w.Kind == Refused || w.Kind == Failed || w.Kind == Stored:
			delete(m.seats, w.Ticket)
			all = append(all, News{w, seat})
		}
	}
	return all
}

// greet returns a Hello, followed by the attempts that the member has named.
func (c *Crew) greet(m *member, hello Word) []News {
	m.awaited = false
	if m.peer.AppVersion == c.version { // requests have the types of the coordinator's version
		m.slots = hello.Slots
	}
	all := []News{{Word: hello}}
	for _, w := range m.named {
		m.seats[w.Ticket] = m.seat(w.Task.Type, w.Ticket)
		all = append(all, News{w, m.seats[w.Ticket]})
	}
	m.named = nil
	return all
}

// Awaits reports whether no attempt may begin yet, since a member may still name one of the same call.
func (c *Crew) Awaits(now time.Duration) bool {
	return now < c.began+HelloWait && slices.ContainsFunc(c.members, func(m *member) bool { return m.awaited })
}

// Slots counts those of all members for a type.
func (c *Crew) Slots(typeName string) (all, free int) {
	for _, m := range c.members {
		slots := min(m.slots[typeName], mostSlots)
		all += slots
		free += max(slots-m.taken[typeName], 0)
	}
	return all, free
}

// Take returns a seat on the member that uses the least share of its slots; nil if none is free. Members
// with equal shares take turns.
func (c *Crew) Take(typeName string) *Seat {
	c.tickets++
	var best *member
	least := 1.0
	for i := range uint64(len(c.members)) {
		m := c.members[(c.tickets+i)%uint64(len(c.members))]
		if m.slots[typeName] <= 0 {
			continue
		}
		if share := float64(m.taken[typeName]) / float64(m.slots[typeName]); share < least {
			best, least = m, share
		}
	}
	if best == nil {
		return nil
	}
	return best.seat(typeName, Ticket{c.term, c.tickets})
}

func (m *member) seat(typeName string, ticket Ticket) *Seat {
	m.taken[typeName]++
	return &Seat{on: m, typeName: typeName, ticket: ticket}
}

// Due returns the packets to send, and whether time alone may bring more, or end the wait for a member.
func (c *Crew) Due(now time.Duration) (all []Packet, more bool) {
	for _, m := range c.members {
		if !m.deaf {
			all = m.appendDue(all, now)
			more = more || !m.isQuiet()
		}
	}
	return all, more || c.Awaits(now)
}

// Member returns the id of the seat's instance. It never changes.
func (s *Seat) Member() string { return s.on.peer.Instance }

// Link returns the id of the seat's link. It never changes.
func (s *Seat) Link() LinkID { return s.on.id }

// Precedes reports whether the seat is on an earlier link to the same process. That never changes.
func (s *Seat) Precedes(peer vnode.Member, link LinkID) bool {
	return isSame(s.on.peer, peer) && s.on.id.before(link)
}

// WasSole reports whether no earlier term can have left another attempt beside one that is taken over.
// The term just before must have known that, and must not have lost the member since.
func (s *Seat) WasSole(soleOn LinkID, termBefore uint64) bool {
	hasStayed := s.on.since != 0 && s.on.since <= soleOn.Assignment
	return hasStayed && soleOn.Term == termBefore
}

// Begin hands the member its task. It reports false if the member is gone.
func (s *Seat) Begin(t Task, now time.Duration) bool {
	if s.on.deaf {
		return false
	}
	t.BeginBy = now + s.on.ahead + BeginWithin
	s.on.seats[s.ticket] = s
	s.on.say(Word{Kind: Begin, Ticket: s.ticket, Task: t})
	return true
}

// Tell says Cancel, Deliver or Vouch, unless the attempt has had its last word.
func (s *Seat) Tell(kind Kind) {
	if s.on.seats[s.ticket] == s {
		s.on.say(Word{Kind: kind, Ticket: s.ticket})
	}
}

// Vacate frees the slot. It must be called once.
func (s *Seat) Vacate() { s.on.taken[s.typeName]-- }
