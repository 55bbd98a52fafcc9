package until

import (
	"time"

	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/internal/vet/checks/testdata/shop"
)

type late struct{}

func (late) Apply(t *entity.Turn, o *shop.Order) error {
	o.Status = "waiting"
	return t.UntilDate(o.Cents > 0, o.Due) // want `UntilDate panics after line`
}

func (late) Failed(*entity.Turn, *shop.Order, error) {}

type early struct{}

func (early) Apply(t *entity.Turn, o *shop.Order) error {
	entity.ContinueApply(t, late{}) // want `anything after ContinueApply`
	return nil
}

type right struct{}

func (right) Apply(t *entity.Turn, o *shop.Order) error {
	if o.Cents == 0 {
		o.Status = "free"
		return entity.ContinueApply(t, late{})
	}
	return t.Until(o.Status == "paid", time.Hour)
}
