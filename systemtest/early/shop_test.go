//go:build slow

package early_test

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync/atomic"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/saga"
)

// The turns of this shop draw random numbers. So if the store forgets a turn whose effect the outside
// has seen, the next try differs.

type (
	kinds struct {
		Order *Order
		Stock *Stock
		Peer  *Peer
		Trip  *Trip
	}
	// Order reserves an item and makes a call, unless it is refused.
	Order struct{ Placed, Drawn, Receipt, Replies, Refusals int }
	// Stock counts reservations.
	Stock struct{ Taken int }
	// Peer numbers its transfers to each other one.
	Peer struct {
		Sent, Got [peers]int
		Disorder  int
	}
	// Trip calls, takes from a stock, and calls twice more.
	Trip struct {
		Saga  saga.State
		Drawn [3]int
	}

	place struct {
		After   time.Duration
		SoldOut bool
	}
	reserve struct {
		Order   string
		SoldOut bool
	}
	reserved struct{}
	charge   struct {
		Order string
		Drawn int
	}
	take struct{}
	pay  struct {
		From, To int
		Booked   bool // both sides emit an entry
	}
	credit struct {
		Of     pay
		Number int
	}
	// bounce goes from one stock to another for ever.
	bounce struct{ To string }

	// entry is one side of a transfer.
	entry struct {
		Credit   credit
		Received bool
	}
)

const peers = 12

var (
	entries = sheaf.NewOutput[entry]("entries")
	hang    atomic.Bool // the next credit outlasts its time-out, which restarts its vnode
)

func draw() int { return 1 + rand.IntN(1<<30) }

func (c place) Apply(t *entity.Turn, o *Order) error {
	o.Placed++
	if c.After > 0 {
		entity.SendAfter(t, c.After, t.ID(), place{SoldOut: c.SoldOut})
	} else {
		entity.Send(t, fmt.Sprint(draw()%8), reserve{t.ID(), c.SoldOut})
	}
	return nil
}

func (c reserve) Apply(t *entity.Turn, s *Stock) error {
	if c.SoldOut {
		return errors.New("sold out")
	}
	s.Taken++
	entity.Send(t, c.Order, reserved{})
	return nil
}

func (reserve) Refused(_ *entity.Turn, o *Order, _ error) { o.Refusals++ }

func (reserved) Apply(t *entity.Turn, o *Order) error {
	o.Drawn = draw()
	o.Replies++
	entity.Call(t, charge{t.ID(), o.Drawn})
	return nil
}

func (charge) Done(_ *entity.Turn, o *Order, receipt int, _ error) { o.Receipt += receipt }

func hasEnded(o *Order) bool { return o.Receipt+o.Refusals != 0 }

func (take) Apply(_ *entity.Turn, s *Stock) error {
	s.Taken++
	return nil
}

func (c bounce) Apply(t *entity.Turn, s *Stock) error {
	s.Taken++
	entity.Send(t, c.To, bounce{t.ID()})
	return nil
}

func (c pay) Apply(t *entity.Turn, p *Peer) error {
	p.Sent[c.To]++
	sent := credit{c, p.Sent[c.To]}
	entity.Send(t, fmt.Sprint(c.To), sent)
	if c.Booked {
		entity.Emit(t, entries, entry{Credit: sent})
	}
	return nil
}

func (c credit) Apply(t *entity.Turn, p *Peer) error {
	if hang.Swap(false) {
		report(sighting{Kind: hung})
		<-time.After(time.Hour)
	}
	p.Got[c.Of.From]++
	if p.Got[c.Of.From] != c.Number {
		p.Disorder++
	}
	if c.Of.Booked {
		entity.Emit(t, entries, entry{Credit: c, Received: true})
	}
	return nil
}

// newShop returns the app, which shows its calls and its entries to the outside.
func newShop(show func(sighting)) sheaf.App[string, entity.Event, entity.State[kinds]] {
	step := func(i int) saga.Step[Trip] {
		return saga.Call(fmt.Sprint("step", i), func(_ context.Context, id string, t *Trip) error {
			show(sighting{Kind: called, Key: entity.Key[Trip](t.Saga.ID), Step: i, ID: id, Value: t.Drawn[(i+2)%3]})
			t.Drawn[i] = draw()
			return nil
		}, func(context.Context, string, string, Trip) error { return nil }, entity.CallLimits{})
	}
	taking := func(Trip) entity.Event { return entity.Telling("0", take{}) }
	app := entity.NewApp[kinds]("shop",
		entity.Applies[place](), entity.Applies[reserve](), entity.Applies[reserved](), entity.Applies[take](),
		entity.Applies[pay](), entity.Applies[credit](), entity.Applies[bounce](),
		saga.New(time.Hour, step(0), saga.Tell("take", taking, taking), step(1), step(2)),
		entity.Calls(func(_ context.Context, id string, c charge) (int, error) {
			show(sighting{Kind: called, Key: entity.Key[Order](c.Order), ID: id, Value: c.Drawn})
			return draw(), nil
		}, entity.CallLimits{}))
	app.Outputs = []sheaf.Outlet{entries.To(sheaf.SinkFunc[entry](func(_ context.Context, m sheaf.Messages[entry]) error {
		for _, x := range m.All {
			show(sighting{Kind: booked, Entry: x.Value})
		}
		return nil
	}))}
	return app
}
