package doubt

import (
	"time"

	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/internal/vet/checks/testdata/shop"
)

type wrong struct{}

func (wrong) Apply(t *entity.Turn, o *shop.Order) error {
	_, err := entity.CallStep(t, shop.Charge{}).Within(time.Second).Wait() // want `Charge may have had its effect`
	return err
}

type right struct{}

func (right) Apply(t *entity.Turn, o *shop.Order) error {
	_, err := entity.CallStep(t, shop.Charge{}).Undo(shop.GiveBack(t)).Within(time.Second).Wait()
	return err
}
