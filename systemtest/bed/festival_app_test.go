//go:build slow

package bed_test

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/sheaf-go/sheaf/entity"
)

// The entities of a [festival]. A booking lapses unless it is paid in time. Its payment charges a card, and then moves
// the money between two stalls in a transaction, whose drafts write rows, set timers, emit and end presences.

type festivalKinds struct {
	Booking *Booking
	Cashier *Cashier
	Stall   *Stall
}

// Booking is the state of one sale.
type Booking struct {
	Revised
	Status string
	Lapse  entity.Timer
}

// The statuses of a booking.
const (
	bookingHeld   = "held"
	bookingPaid   = "paid"
	bookingLapsed = "lapsed"
)

// Cashier has no state. It relays a payment, or leads a transaction.
type Cashier struct{}

// Stall is shared by all bookings, tips and strollers.
type Stall struct {
	Revised
	Entries   map[string]int  // the cents of each row of its book
	Parcels   int             // one timer packs one for each entry with cents above zero
	Strollers map[string]bool // by the ids of their presences
}

// Takings is a row of the book of a stall.
type Takings struct {
	Revised
	Cents int
}

var stallBook = entity.NewCollection[Stall, string, Takings]("book")

const (
	lapseAfter = 10 * time.Second // from the turn that holds a booking
	relayTime  = time.Second
	packTime   = 3 * time.Second
)

// bookingPlan says what becomes of a booking. Each flaw is that of one turn.
type bookingPlan struct {
	N        uint64
	From, To string // stalls

	IsUnpaid   bool // the log has no payment
	IsRelayed  bool // the payment sleeps at a cashier first, so it needs its lead to beat the timer
	IsDeclined bool
	AtOnce     bool // both steps of the transaction are in one round

	Giver, Taker, Desk, Payment Flaw
	Refund, Lapse               Flaw // these never refuse
}

func (p bookingPlan) id() string { return fmt.Sprint("booking ", p.N) }

// sale is the transaction of the payment.
func (p bookingPlan) sale(r Revised) settleTakings {
	return settleTakings{
		Revised: r, Entry: fmt.Sprint("sale ", p.N), From: p.From, To: p.To, Cents: int(p.N), AtOnce: p.AtOnce,
		Giver: p.Giver, Taker: p.Taker, Desk: p.Desk,
	}
}

// refund is the transaction that takes the sale back.
func (p bookingPlan) refund(r Revised) settleTakings {
	return settleTakings{
		Revised: r, Entry: fmt.Sprint("refund ", p.N), From: p.To, To: p.From, Cents: int(p.N), Taker: p.Refund,
	}
}

// bookingCommand has the fields of each command that follows a plan.
type bookingCommand struct {
	Revised
	Plan bookingPlan
}

type (
	holdBooking  bookingCommand
	lapseBooking bookingCommand
	relayPayment bookingCommand
	payBooking   bookingCommand
)

func (c holdBooking) Apply(t *entity.Turn, b *Booking) error {
	stallholderOf(t).checkRevisions(c, c.Revised)
	b.Revised = c.Revised
	b.Status = bookingHeld
	b.Lapse = entity.SendAfter(t, lapseAfter, t.ID(), lapseBooking(c))
	return nil
}

func (c lapseBooking) Apply(t *entity.Turn, b *Booking) error {
	h := stallholderOf(t)
	h.checkRevisions(c, c.Revised, b.Revised)
	if b.Status != bookingHeld {
		h.trace.failf("%s is %s, and its timer has fired", t.ID(), b.Status)
	}
	h.p.tracef("%s lapses", t.ID())
	return h.spoil(c.Plan.Lapse, "a timer", func() { b.end(t, bookingLapsed) })
}

func (b *Booking) end(t *entity.Turn, status string) {
	b.Status = status
	entity.Emit(t, rows, row{Key: t.ID(), What: status})
}

func (c relayPayment) Apply(t *entity.Turn, _ *Cashier) error {
	if err := t.Sleep(relayTime); err != nil {
		return err
	}
	stallholderOf(t).p.tracef("relays the payment of %s", t.ID())
	entity.Send(t, t.ID(), payBooking(c))
	return nil
}

// Refused leaves the booking to its timer.
func (payBooking) Refused(*entity.Turn, *Cashier, error) {}

func (c payBooking) Apply(t *entity.Turn, b *Booking) error {
	h := stallholderOf(t)
	if b.Status != bookingHeld {
		h.trace.failf("a timer has overtaken a payment: %s is %q, by the plan %+v", t.ID(), b.Status, c.Plan)
	}
	h.checkRevisions(c, c.Revised, b.Revised)
	t.Cancel(b.Lapse)

	charge := entity.CallStep(t, bookingCharge{N: c.Plan.N, IsDeclined: c.Plan.IsDeclined}).
		Undo(func() { entity.CallStep(t, bookingVoid{Charge: t.CallID()}) })
	if _, err := charge.Wait(); err != nil {
		return err
	}
	if h.settings.version > 0 && t.BeganSince(1) {
		if _, err := entity.CallStep(t, bookingScreen{N: c.Plan.N}).Undo(nil).Wait(); err != nil {
			return err
		}
	}
	sale := entity.TellStep(t, t.ID(), c.Plan.sale(c.Revised)).
		Undo(func() { entity.TellStep(t, t.ID(), c.Plan.refund(c.Revised)) })
	if _, err := sale.Wait(); err != nil {
		return err
	}
	return h.spoil(c.Plan.Payment, "a command with steps", func() { b.end(t, bookingPaid) })
}

// settleTakings moves cents between two stalls.
type settleTakings struct {
	Revised
	Entry, From, To    string
	Cents              int
	AtOnce             bool
	IsTip              bool // no plain program knows of it, so it emits nothing
	Giver, Taker, Desk Flaw
}

func (settleTakings) Atomic() {}

func (c settleTakings) Apply(t *entity.Turn, _ *Cashier) error {
	taken := entity.TellStep(t, c.To, postTakings{c.Revised, c.Entry, c.Cents, c.IsTip, c.Taker})
	if !c.AtOnce {
		if _, err := taken.Wait(); err != nil {
			return err
		}
	}
	given := entity.TellStep(t, c.From, postTakings{c.Revised, c.Entry, -c.Cents, c.IsTip, c.Giver})
	if _, err := given.Wait(); err != nil {
		return err
	}
	if _, err := taken.Wait(); err != nil {
		return err
	}
	return stallholderOf(t).spoil(c.Desk, "an atomic command", func() {})
}

// postTakings is one half of a transaction.
type postTakings struct {
	Revised
	Entry string
	Cents int
	IsTip bool
	Flaw  Flaw
}

func (c postTakings) Apply(t *entity.Turn, s *Stall) error {
	h := s.enter(t, c, c.Revised)
	if _, isPosted := s.Entries[c.Entry]; isPosted || stallBook.Len(t) != len(s.Entries) {
		h.trace.failf("stall %s gets %q, and has %v in %d rows", t.ID(), c.Entry, s.Entries, stallBook.Len(t))
	}
	return h.spoil(c.Flaw, "a draft", func() {
		s.Entries[c.Entry] = c.Cents
		stallBook.Put(t, c.Entry, Takings{c.Revised, c.Cents})
		if !c.IsTip {
			entity.Emit(t, rows, row{Key: t.ID(), What: c.Entry})
		}
		if c.Cents > 0 {
			entity.SendAfter(t, packTime, t.ID(), packParcel{c.Revised})
		} else if len(s.Strollers) > 0 {
			h.count("presences ended by drafts", 1)
			t.EndPresence(slices.Min(slices.Collect(maps.Keys(s.Strollers))))
		}
	})
}

// enter begins each turn of a stall.
func (s *Stall) enter(t *entity.Turn, command any, r Revised) *stallholder {
	if s.Entries == nil {
		*s = Stall{Revised: r, Entries: map[string]int{}, Strollers: map[string]bool{}}
	}
	h := stallholderOf(t)
	h.checkRevisions(command, r, s.Revised)
	return h
}

type packParcel struct{ Revised }

func (c packParcel) Apply(t *entity.Turn, s *Stall) error {
	s.enter(t, c, c.Revised)
	s.Parcels++
	return nil
}

// stroller is the visit of a presence at a stall.
type stroller struct {
	Revised
	Leaving Flaw
}

func (v stroller) Join(t *entity.Turn, s *Stall) error {
	if h := s.enter(t, v, v.Revised); s.Strollers[t.Presence()] {
		h.trace.failf("the presence %s joins stall %s twice", t.Presence(), t.ID())
	}
	s.Strollers[t.Presence()] = true
	return nil
}

func (v stroller) Leave(t *entity.Turn, s *Stall) {
	h := s.enter(t, v, v.Revised)
	if !s.Strollers[t.Presence()] {
		h.trace.failf("the presence %s leaves stall %s, where it is not", t.Presence(), t.ID())
	}
	_ = h.spoil(v.Leaving, "Leave", func() { delete(s.Strollers, t.Presence()) }) // this flaw never refuses
}
