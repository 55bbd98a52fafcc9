package main

import (
	"errors"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/entity"
)

type (
	kinds struct{ Order *Order }
	Order struct{ Status string }

	pay struct {
		Euros int
		Limit time.Duration
	}
	settle struct {
		Amount int // euros in release 1, and cents in release 2
		Limit  time.Duration
	}
	webhook struct{ Status string }
	outcome struct {
		Status string
		Cents  int
	}

	// entry is a call to the bank: a charge, or the end of an order.
	entry struct {
		entity.Returns[bool]
		Order, Text string
	}
)

var errClosed = errors.New("the order is closed")

func centsPerUnit() int {
	if release == "1" {
		return 100
	}
	return 1
}

func (c pay) Answer(t *entity.Turn, o *Order) (outcome, error) {
	if o.Status != "" {
		return outcome{}, errClosed
	}
	if _, err := entity.CallStep(t, entry{Order: t.ID(), Text: "charge"}).Stays().Wait(); err != nil {
		return outcome{}, err
	}
	o.Status = "processing"
	return entity.Continue(t, settle{100 * c.Euros / centsPerUnit(), c.Limit})
}

func (c settle) Answer(t *entity.Turn, o *Order) (outcome, error) {
	if err := t.Until(o.Status != "processing", c.Limit); err != nil {
		return outcome{}, err
	}
	entity.Call(t, entry{Order: t.ID(), Text: o.Status})
	return outcome{o.Status, c.Amount * centsPerUnit()}, nil
}

func (settle) Failed(t *entity.Turn, o *Order, _ error) {
	o.Status = "expired"
	entity.Call(t, entry{Order: t.ID(), Text: o.Status})
}

func (c webhook) Apply(_ *entity.Turn, o *Order) error {
	if o.Status != "processing" {
		return errClosed
	}
	o.Status = c.Status
	return nil
}

func newApp() sheaf.App[string, entity.Event, entity.State[kinds]] {
	version := 1
	parts := []entity.Part{
		entity.Answers[pay](), entity.Answers[settle](), entity.Applies[webhook](),
		entity.Calls(callBank, entity.CallLimits{Timeout: 3 * time.Second}),
	}
	if release == "2" {
		version = 2
		inCents := func(c settle) settle { return settle{100 * c.Amount, c.Limit} }
		parts = append(parts, entity.MigrateFrom[settle](1, inCents))
	}
	app := entity.NewApp[kinds]("payments", parts...)
	app.Version = version
	app.DeadLetter = func(sheaf.Rejected[entity.Event]) {} // or Close reports refusals whose callers have left
	return app
}
