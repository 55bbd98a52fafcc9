package abort

import (
	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/internal/vet/checks/testdata/shop"
)

type stop struct{}

func (stop) Apply(t *entity.Turn, o *shop.Order) error {
	t.Abort(shop.ErrNo)
	return nil
}

func (stop) Passes() {}

type pay struct{}

func (pay) Apply(t *entity.Turn, o *shop.Order) error {
	shop.TakeOne(t).Stays().Wait()
	if o.Cents < 0 {
		entity.TellStep(t, "tea", shop.Take{N: -1}).Stays().Wait() // want `abort would fail this compensation`
		return shop.ErrNo
	}
	return nil
}
