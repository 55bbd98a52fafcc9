//go:build v2

package main

import (
	"context"
	"net/http"
	"time"

	"github.com/sheaf-go/sheaf/connect/web"
	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/saga"
)

const version = 2

type (
	kinds struct {
		Coupon   *Coupon
		Customer *Customer
		Order    *Order
	}
	Coupon   struct{ Points int }
	Customer struct{ Points, Cents, Spent, Matured int }
	Order    struct {
		Saga         saga.State
		Customer     string
		Cents        int
		Parcel       string
		Note, Policy string
	}

	award  struct{ Points int }
	credit struct{ Points int }
	mature struct{ Points int }
)

// Apply sets a new field, sends to a new kind, and sets a timer that may be due under version 1.
func (c award) Apply(t *entity.Turn, to *Customer) error {
	to.Points += c.Points
	entity.Send(t, t.ID(), credit(c))
	entity.SendAfter(t, time.Second, t.ID(), mature(c))
	return nil
}

func (c credit) Apply(_ *entity.Turn, to *Coupon) error {
	to.Points += c.Points
	return nil
}

func (c mature) Apply(_ *entity.Turn, to *Customer) error {
	to.Matured += c.Points
	return nil
}

func insure(_ context.Context, _ string, o *Order) error {
	o.Policy = "policy " + o.Saga.ID
	return nil
}

func parts() []entity.Part {
	insurance := saga.Call("insure", insure, recall, entity.CallLimits{})
	return []entity.Part{
		entity.Applies[award](), entity.Applies[credit](), entity.Applies[mature](),
		saga.New(time.Hour, payment, confirmation, shipment, insurance),
	}
}

func addRoutes(mux *http.ServeMux, in *entity.Instance[kinds]) {
	mux.Handle("POST /customers/{id}/award", web.Tell[award](in, web.Config[entity.Event]{}))
	mux.Handle("GET /coupons/{id}", get[Coupon](in))
}
