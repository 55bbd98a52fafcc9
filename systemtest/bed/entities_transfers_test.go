//go:build slow

package bed_test

import (
	"errors"
	"fmt"
	"time"

	"github.com/sheaf-go/sheaf/entity"
)

// transfer is the errand that moves money between two shared accounts, at once or after a delay.
// Either may refuse, and the receiver may have the bug. The payments of a sender then wait in order.
type transfer struct {
	Revised
	N        uint64
	From, To int
	Delay    time.Duration
	Returns  bool // a refusal goes back to the sender, and is no dead letter
	Sender   Flaw
	Receiver Flaw
}

// Payment is money on its way. Its amount is the number of its errand.
type Payment struct {
	Revised
	N    uint64
	From int // the shared account among whose payments it keeps its place; 0 for none
	Flaw Flaw
}

type (
	credit struct{ Payment } // has the method Refused
	donate struct{ Payment }
)

func transferParts() []entity.Part {
	return []entity.Part{entity.Applies[transfer](), entity.Applies[credit](), entity.Applies[donate]()}
}

func drawTransfer(d *dice, n uint64, x releases) transfer {
	c := transfer{
		N: n, From: drawAccount(d), To: drawAccount(d),
		Delay:    oneOf(d, 0, 0, 0, 50*time.Millisecond, time.Second),
		Returns:  d.draw(2) == 0,
		Receiver: drawFlaw(d, x),
	}
	if d.draw(3) == 0 {
		c.Sender = drawFlaw(d, x)
		c.Sender.MendedIn = 0 // the command of a source does not wait after a panic
	}
	return c
}

func (c transfer) event(r Revised) entity.Event {
	c.Revised = r
	return entity.Telling[Account](fmt.Sprint(c.From), c)
}

func (c transfer) payment() Payment {
	p := Payment{Revised: c.Revised, N: c.N, Flaw: c.Receiver}
	if c.Delay == 0 {
		p.From = c.From
	}
	return p
}

func (c transfer) Apply(t *entity.Turn, a *Account) error {
	return c.Sender.spoil(c.Revised, func() {
		a.enter(t, c.Revised)
		a.Cents -= int(c.N)
		if c.Returns {
			sendOrDelay(t, c.Delay, fmt.Sprint(c.To), credit{c.payment()})
		} else {
			sendOrDelay(t, c.Delay, fmt.Sprint(c.To), donate{c.payment()})
		}
	})
}

func sendOrDelay[C entity.Command[Account]](t *entity.Turn, d time.Duration, to string, c C) {
	if d == 0 {
		entity.Send[Account](t, to, c)
	} else {
		entity.SendAfter[Account](t, d, to, c)
	}
}

func (p Payment) Apply(t *entity.Turn, a *Account) error {
	return p.Flaw.spoil(p.Revised, func() {
		a.enter(t, p.Revised)
		p.addTo(a)
		note(t, fmt.Sprint("got ", p.N))
	})
}

func (p Payment) addTo(a *Account) {
	a.Cents += int(p.N)
	if p.From > 0 {
		a.Heard[p.From-1] = mix(a.Heard[p.From-1], p.N)
	}
}

func (c credit) Refused(t *entity.Turn, a *Account, err error) {
	a.enter(t, c.Revised)
	a.Cents += int(c.N)
	note(t, fmt.Sprint("got back ", c.N))
	if !errors.Is(err, errRefused) {
		note(t, fmt.Sprint(unexpectedRefusal, ": ", err))
	}
}

func (c transfer) plain(b *books) {
	from, to := fmt.Sprint(c.From), fmt.Sprint(c.To)
	if c.Sender.refused() {
		b.reject(from, "transfer", c.N)
		return
	}
	b.turn(from).Cents -= int(c.N)
	switch {
	case !c.Receiver.refused():
		b.pay(to, c.payment())
	case c.Returns:
		b.refund(from, c.N)
	default:
		b.reject(to, "donate", c.N)
	}
}

func (b *books) pay(id string, p Payment) {
	p.addTo(b.turn(id))
	b.note(id, fmt.Sprint("got ", p.N))
}

func (b *books) refund(id string, n uint64) {
	b.turn(id).Cents += int(n)
	b.note(id, fmt.Sprint("got back ", n))
}
