package undo

import (
	"fmt"

	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/internal/vet/checks/testdata/shop"
	"github.com/sheaf-go/sheaf/saga"
)

type wrong struct{}

func (wrong) Apply(t *entity.Turn, o *shop.Order) error {
	if _, err := shop.TakeOne(t).Stays().Wait(); err != nil { // want `effect of Take stays; give the step .Undo`
		return err
	}
	if o.Cents < 0 {
		return shop.ErrNo
	}
	return nil
}

type right struct{}

func (right) Apply(t *entity.Turn, o *shop.Order) error {
	entity.AskStep(t, "tea", shop.Count{}).Wait()
	entity.CallStep(t, shop.Charge{}).Stays().Wait()
	step := shop.TakeOne(t)
	step.Undo(func() { entity.TellStep(t, "tea", shop.Take{N: -1}) })
	if _, err := step.Wait(); err != nil || o.Cents < 0 {
		return shop.ErrNo
	}
	if _, err := shop.TakeOne(t).Stays().Wait(); err != nil {
		return fmt.Errorf("the last step: %w", err)
	}
	return nil
}

type byHand struct{}

func (byHand) Apply(t *entity.Turn, o *shop.Order) error {
	if _, err := shop.TakeOne(t).Stays().Wait(); err != nil {
		return err
	}
	if o.Cents < 0 {
		entity.TellStep(t, "tea", shop.Take{N: -1}).Stays()
		return shop.ErrNo
	}
	return nil
}

type wrapped struct{}

func (wrapped) Apply(t *entity.Turn, _ *shop.Order) error {
	return waiter(shop.TakeOne(t))()
}

func waiter(step entity.Step[struct{}]) func() error {
	return func() error {
		_, err := step.Wait()
		return err
	}
}

// A saga retries this command, so its first step is meant to stay.
type retried struct{}

func (retried) Apply(t *entity.Turn, _ *shop.Order) error {
	shop.TakeOne(t).Stays().Wait()
	_, err := shop.TakeOne(t).Stays().Wait()
	return err
}

type Trip struct{ Saga saga.State }

func sagaWith[C entity.Command[shop.Order]](undo C) entity.Part {
	return saga.New(0, saga.Tell("pay", nil, func(Trip) entity.Event { return entity.Telling("17", undo) }))
}

var _ = sagaWith(retried{})
