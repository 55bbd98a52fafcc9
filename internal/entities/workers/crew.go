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
	// ResultSince is that of the coordinator's program. Without it, no member of another version lends.
	ResultSince ResultSince

	term      uint64
	version   int // of the coordinator's app
	began     time.Duration
	members   []*member
	absent    []*member // see absence.go
	tickets   uint64
	successes map[string]uint64 // by type
}

// ResultSince returns the digest of the results of a type; empty if a migration since some version of the
// app has changed their meaning, or if the program keeps the type's attempts within its own version.
type ResultSince func(typeName string, version int) string

type member struct {
	link
	since   uint64        // see [vnode.Assignment]
	ahead   time.Duration // of its clock over the crew's, less the delay of a packet
	awaited bool          // it may run attempts that the crew does not know
	deaf    bool          // it has left
	leaves  bool          // it is closing
	named   []Word        // its attempts, until its Hello
	slots   map[string]int
	lends   map[string]bool // the types whose results the crew's version can read, if it has another
	taken   map[string]int
	health  map[string]*health
	seats   map[Ticket]*Seat // from their Begin to their last word
}

// Seat is the place of one attempt on a member. It takes a slot until [Seat.Vacate].
type Seat struct {
	// These never change.

	first    *member // on which it began
	typeName string
	ticket   Ticket
	isLent   bool

	on          *member // the same process, perhaps on a later link
	returned    bool
	isVacated   bool
	isCancelled bool

	beginsBy time.Duration // by the crew's clock
	timeout  time.Duration // of its task; 0 if it is taken over
}

// News is a word of a member, with the seat that it concerns; nil if it concerns none. After its Begin or
// Running, a seat gets Refused, Failed or Lost; or else Returned, and then Stored or Lost. Missed may come first.
type News struct {
	Word
	Seat *Seat
}

// NewCrew returns the crew of a term that begins with an assignment, under a version of the app.
func NewCrew(term uint64, version int, a vnode.Assignment, now time.Duration) *Crew {
	c := &Crew{term: term, version: version, began: now, successes: map[string]uint64{}}
	c.Follow(a)
	for _, m := range c.members {
		m.awaited = true
	}
	return c
}

// Follow links to the members that are new, and returns the absences of those that are gone. A member
// that was left out for a while counts as both.
func (c *Crew) Follow(a vnode.Assignment) (absences []Absence) {
	for _, m := range c.members {
		if m.isIn(a) {
			continue
		}
		m.deaf = true
		if len(m.seats) > 0 || m.awaited {
			absences = append(absences, c.beginAbsence(m))
		}
	}
	c.members = slices.DeleteFunc(c.members, func(m *member) bool { return !m.isIn(a) })

	for _, peer := range a.Members {
		if c.find(peer) != nil {
			continue
		}
		m := &member{since: a.SinceOf(peer), taken: map[string]int{}, seats: map[Ticket]*Seat{}}
		m.health = map[string]*health{}
		m.link = link{id: LinkID{c.term, a.Version}, peer: peer}
		m.say(Word{Kind: Ask})
		c.members = append(c.members, m)
	}
	return absences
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
			m.leaves = true
		case seat == nil:
		case w.Kind == Missed:
			all = append(all, News{w, seat})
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

// greet returns a Hello, followed by what is new about the attempts of the member.
func (c *Crew) greet(m *member, hello Word) []News {
	m.awaited = false
	m.slots = hello.Slots
	m.leaves = hello.Leaves
	m.lends = map[string]bool{}
	for typeName, digest := range hello.Results {
		m.lends[typeName] = c.ResultSince != nil && digest == c.ResultSince(typeName, m.peer.AppVersion)
	}
	all := append([]News{{Word: hello}}, c.welcomeBack(m)...)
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

func (m *member) seat(typeName string, ticket Ticket) *Seat {
	m.taken[typeName]++
	return &Seat{first: m, on: m, typeName: typeName, ticket: ticket}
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
func (s *Seat) Member() string { return s.first.peer.Instance }

// IsLent reports whether the member runs another version of the app than the crew. That never changes.
func (s *Seat) IsLent() bool { return s.isLent }

// Link returns the id of the seat's first link. It never changes.
func (s *Seat) Link() LinkID { return s.first.id }

// Precedes reports whether the seat is on an earlier link to the same process. That never changes.
func (s *Seat) Precedes(peer vnode.Member, link LinkID) bool {
	return isSame(s.first.peer, peer) && s.first.id.before(link)
}

// WasSole reports whether no earlier term can have left another attempt beside one that is taken over.
// The term just before must have known that, and must not have lost the member since.
func (s *Seat) WasSole(soleOn LinkID, termBefore uint64) bool {
	hasStayed := s.first.since != 0 && s.first.since <= soleOn.Assignment
	return hasStayed && soleOn.Term == termBefore
}

// Begin hands the member its task. It reports false if the member is gone.
func (s *Seat) Begin(t Task, now time.Duration) bool {
	if s.on.deaf {
		return false
	}
	t.BeginBy = now + s.on.ahead + BeginWithin
	s.beginsBy = now + BeginWithin
	s.timeout = t.Timeout
	s.on.seats[s.ticket] = s
	s.on.say(Word{Kind: Begin, Ticket: s.ticket, Task: t})
	return true
}

// Tell says Cancel, Deliver or Vouch, unless the attempt has had its last word.
func (s *Seat) Tell(kind Kind) {
	s.isCancelled = s.isCancelled || kind == Cancel
	if s.on.seats[s.ticket] == s {
		s.on.say(Word{Kind: kind, Ticket: s.ticket})
	}
}

// Vacate frees the slot. It must be called once.
func (s *Seat) Vacate() {
	s.on.taken[s.typeName]--
	s.isVacated = true
}
