package place

import (
	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/internal/vet/checks/testdata/shop"
)

type mail struct{}

func (mail) Done(t *entity.Turn, _ *shop.Order, _ bool, _ error) {
	shop.TakeOne(t)
	shop.TakeOne(t).Wait() // want `Done cannot wait`
}

type stop struct{}

func (stop) Apply(t *entity.Turn, o *shop.Order) error {
	t.Abort(shop.ErrNo)                       // want `stop queues behind`
	entity.TellStep(t, t.ID(), stop{}).Wait() // want `its own entity`
	return nil
}

type peek struct{}

func (peek) Apply(t *entity.Turn, o *shop.Order) error {
	t.Abort(shop.ErrNo)
	shop.TakeOne(t) // want `Passes can have no step`
	return nil
}

func (peek) Passes() {}

type visitor struct{}

func (visitor) Join(t *entity.Turn, _ *shop.Order) error {
	_, err := shop.TakeOne(t).Wait() // want `Join cannot wait`
	return err
}

func (visitor) Leave(t *entity.Turn, _ *shop.Order) {
	shop.TakeOne(t)
	shop.TakeOne(t).Wait() // want `Leave cannot wait`
}
