package atomic

import (
	"time"

	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/internal/vet/checks/testdata/shop"
)

type buy struct{}

func (buy) Atomic() {}

func (buy) Apply(t *entity.Turn, o *shop.Order) error {
	if err := t.Until(o.Cents > 0, time.Hour); err != nil {
		return err
	}
	shop.TakeOne(t).Wait()
	shop.TakeOne(t).Stays().Wait() // want `delete its word`
	entity.TellStep(t, "other", check{}).Wait()
	entity.Call(t, shop.Charge{})
	pause(t)
	return entity.Keep(shop.ErrNo) // want `the transaction of buy keeps nothing`
}

func pause(t *entity.Turn) {
	t.Sleep(time.Second) // want `this sleep waits for the outside, within the transaction of buy`
}

type check struct{}

func (check) Apply(t *entity.Turn, o *shop.Order) error {
	t.Until(o.Cents > 0, time.Hour) // want `cannot wait or continue`
	if o.Cents > 1000 {
		entity.CallStep(t, shop.Charge{}).Undo(nil).Wait() // want `the call Charge waits for the outside`
	}
	return nil
}

// order is plain, so it may do all that around its step to a transaction.
type order struct{}

func (order) Apply(t *entity.Turn, _ *shop.Order) error {
	entity.TellStep(t, "other", buy{}).Stays().Wait()
	entity.CallStep(t, shop.Charge{}).Stays().Wait()
	return t.Sleep(time.Second)
}
