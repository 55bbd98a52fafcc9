package doubt

import (
	"context"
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

type ship struct{ entity.Returns[string] }

var limits = entity.CallLimits{GiveUpAfter: time.Minute}

var Shipments = entity.Calls(func(_ context.Context, id string, _ ship) (string, error) { return id, nil }, limits)

type givenUp struct{}

func (givenUp) Apply(t *entity.Turn, o *shop.Order) error {
	_, err := entity.CallStep(t, ship{}).Wait() // want `ship may have had its effect`
	return err
}

type patient struct{}

func (patient) Apply(t *entity.Turn, o *shop.Order) error {
	_, err := entity.CallStep(t, shop.Charge{}).Wait()
	return err
}

type noted struct{}

func (noted) Apply(t *entity.Turn, o *shop.Order) error {
	if _, err := entity.CallStep(t, ship{}).Wait(); err != nil {
		o.Status = "perhaps shipped"
	}
	return nil
}
