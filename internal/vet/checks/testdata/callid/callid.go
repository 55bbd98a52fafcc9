package callid

import (
	"time"

	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/internal/vet/checks/testdata/shop"
	"github.com/sheaf-go/sheaf/saga"
)

type retry struct{}

func (retry) Apply(t *entity.Turn, o *shop.Order) error {
	for range 3 {
		if _, err := entity.CallStep(t, shop.Charge{}).Wait(); err == nil { // want `each round calls Charge`
			break
		}
	}
	for range 3 {
		entity.CallStep(t, shop.Charge{}).Wait()
	}
	return nil
}

type refund struct{}

func (refund) Apply(t *entity.Turn, o *shop.Order) error {
	status, err := entity.CallStep(t, shop.Charge{}).Wait() // want `the saga tries refund again`
	if err == nil && status == "pending" {
		return shop.ErrNo
	}
	return err
}

type Trip struct{ Saga saga.State }

func undo(Trip) entity.Event { return entity.Telling("17", refund{}) }

var _ = saga.New(time.Hour, saga.Tell("pay", nil, undo))
