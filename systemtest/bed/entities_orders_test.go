//go:build slow

package bed_test

import (
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/sheaf-go/sheaf/entity"
)

// An order asks its stock, sets and cancels timers, and calls a service that fails, hangs and loses
// responses. No release has a step for these kinds and commands, so each must leave them alone.

const stocks = 2

// Order is the state of an order. Each counter ends at 1.
type Order struct {
	Placed, Reserved, Done int
	Nudged                 int // by its timer, or by the turn that has cancelled it
	Nudge, Expiry          entity.Timer
	Try                    uint64 // drawn by the turn that has called
	Receipt                string // the id of the call
}

// Stock adds up the orders of each command.
type Stock struct {
	Reserved, Reminded tally
	Gifts              uint64 // shows their order
}

type (
	placeOrder struct{ N uint64 }
	reserve    struct{ N uint64 }
	reserved   struct{ N uint64 }
	remind     struct{ N uint64 }
	nudge      struct{}
	expire     struct{}
	charge     struct{ N, Try uint64 }
)

func orderParts(w *warden, call chargeFunc) []entity.Part {
	return []entity.Part{
		entity.Applies[placeOrder](), entity.Applies[reserve](), entity.Applies[reserved](),
		entity.Applies[remind](), entity.Applies[nudge](), entity.Applies[expire](),
		entity.Answers[showStock](), entity.Answers[showOrder](),
		watchedCalls(w, chargeType, call, entity.CallLimits{Timeout: time.Second, Parallel: 4}),
	}
}

func orderOf(f fact) entity.Event { return entity.Telling[Order](fmt.Sprint(f.ID), placeOrder{f.ID}) }

func stockOf(order uint64) string { return fmt.Sprint(order % stocks) }

func (c placeOrder) Apply(t *entity.Turn, o *Order) error {
	o.Placed++
	entity.Send(t, stockOf(c.N), reserve(c))
	entity.SendAfter(t, time.Duration(c.N%5)*200*time.Millisecond, stockOf(c.N), remind(c))
	o.Nudge = entity.SendAfter(t, time.Duration(c.N%4)*30*time.Millisecond, t.ID(), nudge{})
	o.Expiry = entity.SendAfter(t, time.Hour, t.ID(), expire{})
	return nil
}

func (c reserve) Apply(t *entity.Turn, s *Stock) error {
	s.Reserved.add(fact{ID: c.N})
	entity.Send(t, fmt.Sprint(c.N), reserved(c))
	return nil
}

func (c reserved) Apply(t *entity.Turn, o *Order) error {
	o.Reserved++
	cancelled := t.Cancel(o.Nudge)
	if cancelled {
		o.Nudged++
	}
	o.Try = rand.Uint64()
	entity.Call(t, charge{c.N, o.Try})
	return nil
}

func (c remind) Apply(_ *entity.Turn, s *Stock) error {
	s.Reminded.add(fact{ID: c.N})
	return nil
}

func (nudge) Apply(_ *entity.Turn, o *Order) error {
	o.Nudged++
	return nil
}

func (expire) Apply(*entity.Turn, *Order) error { return errRefused }

func (c charge) declined() bool { return c.N%5 == 0 }

func (c charge) row(declined bool) row {
	return row{Key: entity.Key[Order](fmt.Sprint(c.N)), What: fmt.Sprint("declined: ", declined)}
}

func (c charge) Done(t *entity.Turn, o *Order, receipt string, err error) {
	o.Done++
	o.Receipt = receipt
	if err != nil {
		o.Receipt = err.Error()
	}
	t.Cancel(o.Expiry)
	entity.Emit(t, rows, c.row(err != nil))
}

// compareOrders compares the orders and the stocks with those of a plain program.
func (r *pipeline) compareOrders(all *shopStates) error {
	want := map[string]Stock{}
	for _, f := range r.orders {
		s, _ := all.Get(entity.Key[Order](fmt.Sprint(f.ID)))
		o := s.Of.Order
		if o == nil || [...]int{o.Placed, o.Reserved, o.Done, o.Nudged} != [...]int{1, 1, 1, 1} {
			return fmt.Errorf("order %d is %+v, with %+v", f.ID, o, s.Pending)
		}
		if err := r.payments.check(charge{f.ID, o.Try}, o.Receipt); err != nil {
			return err
		}
		if err := r.compareHistory(s.History); err != nil {
			return err
		}
		stock := want[stockOf(f.ID)]
		stock.Reserved.add(f)
		stock.Reminded.add(f)
		if r.shopVersion() > 0 {
			stock.Gifts = withGift(stock.Gifts, f.ID, isExpress(f))
		}
		want[stockOf(f.ID)] = stock
	}
	for id, stock := range want {
		if s, _ := all.Get(entity.Key[Stock](id)); s.Of.Stock == nil || *s.Of.Stock != stock {
			return fmt.Errorf("stock %s is %+v, with %+v, want %+v", id, s.Of.Stock, s.Pending, stock)
		}
	}
	return nil
}
