package failed

import (
	"time"

	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/internal/vet/checks/testdata/shop"
)

type settle struct{}

func (settle) Apply(t *entity.Turn, o *shop.Order) error {
	return t.Until(o.Status == "paid", time.Hour)
}

func (settle) Failed(_ *entity.Turn, o *shop.Order, _ error) { o.Status = "failed" }

// Its method Failed has nothing to miss.
type remind struct{}

func (remind) Apply(*entity.Turn, *shop.Order) error { return shop.ErrNo }

func (remind) Failed(*entity.Turn, *shop.Order, error) {}

type pay struct{}

func (pay) Apply(t *entity.Turn, o *shop.Order) error {
	if o.Cents == 0 {
		entity.Send(t, t.ID(), settle{}) // want `settle.Failed runs only for a later part`
		entity.Send(t, t.ID(), remind{})
		return nil
	}
	return entity.ContinueApply(t, settle{})
}
