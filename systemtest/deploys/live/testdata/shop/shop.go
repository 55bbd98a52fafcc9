package main

import (
	"context"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/saga"
)

type (
	topUp  struct{ Cents int }
	charge struct{ Cents int }
)

// Answer returns the version that has run the command.
func (c topUp) Answer(_ *entity.Turn, to *Customer) (int, error) {
	to.Cents += c.Cents
	return version, nil
}

func (c charge) Apply(_ *entity.Turn, to *Customer) error {
	to.Spent += c.Cents
	return nil
}

func pay(o Order) entity.Event    { return entity.Telling(o.Customer, charge{o.Cents}) }
func refund(o Order) entity.Event { return entity.Telling(o.Customer, charge{-o.Cents}) }

func ship(_ context.Context, _ string, o *Order) error {
	o.Parcel = "parcel " + o.Saga.ID
	return nil
}

func recall(context.Context, string, string, Order) error { return nil }

var (
	payment      = saga.Tell("pay", pay, refund)
	confirmation = saga.Wait[Order]("confirm", time.Hour)
	shipment     = saga.Call("ship", ship, recall, entity.CallLimits{})
)

func newShop() sheaf.App[string, entity.Event, entity.State[kinds]] {
	app := entity.NewApp[kinds]("shop", append(parts(), entity.Answers[topUp](), entity.Applies[charge]())...)
	app.Version = version
	app.Reversible = true
	return app
}
