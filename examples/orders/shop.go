package main

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/connect/web"
	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/view"
)

type (
	kinds struct {
		Order *Order
		Stock *Stock
	}
	// Order is "reserving", then "paying", and ends as "paid" or with the reason why it is not.
	Order struct {
		Place  place
		Status string
		Expiry entity.Timer `json:"-" cbor:"Expiry"`
	}
	// Stock is that of one item.
	Stock struct{ Left int }

	place struct {
		Customer, Item, Card string
		Cents                int
	}
	expire   struct{}
	reserved struct{ OK bool }
	charge   booking
	refund   booking
	restock  struct{ N int }
	reserve  struct{ Order string }
)

const patience = 5 * time.Second

var errOrder = errors.New("the order exists, or has no price")

func (o *Order) open() bool { return o.Status == "reserving" || o.Status == "paying" }

func (o *Order) end(t *entity.Turn, status string) {
	if o.Status == "paying" && status != "paid" {
		entity.Send(t, o.Place.Item, restock{1})
	}
	t.Cancel(o.Expiry)
	o.Status = status
}

func (c place) Answer(t *entity.Turn, o *Order) (string, error) {
	if o.Status != "" || c.Cents <= 0 {
		return "", errOrder
	}
	entity.Send(t, c.Item, reserve{t.ID()})
	*o = Order{c, "reserving", entity.SendAfter(t, patience, t.ID(), expire{})}
	return o.Status, nil
}

func (expire) Apply(t *entity.Turn, o *Order) error {
	if o.open() {
		o.end(t, "timed out")
	}
	return nil
}

func (c reserved) Apply(t *entity.Turn, o *Order) error {
	switch {
	case o.open() && c.OK:
		o.Status = "paying"
		entity.Call(t, charge{t.ID(), o.Place.Card, o.Place.Cents})
	case o.open():
		o.end(t, "sold out")
	case c.OK: // too late
		entity.Send(t, o.Place.Item, restock{1})
	}
	return nil
}

// An order is charged once, even if it is placed again after a restore.
func (c charge) CallID() string { return "charge " + c.Order }
func (c refund) CallID() string { return "refund " + c.Order }

func (c charge) Done(t *entity.Turn, o *Order, _ receipt, declined error) {
	switch {
	case o.open() && declined == nil:
		o.end(t, "paid")
	case o.open():
		o.end(t, "declined")
	case declined == nil: // too late
		entity.Call(t, refund{c.Order, c.Card, -c.Cents})
	}
}

func (refund) Done(_ *entity.Turn, o *Order, _ receipt, refused error) {
	if o.Status = "refunded"; refused != nil {
		o.Status = "refund refused"
	}
}

func (c restock) Apply(_ *entity.Turn, s *Stock) error { s.Left += c.N; return nil }

func (c reserve) Apply(t *entity.Turn, s *Stock) error {
	entity.Send(t, c.Order, reserved{s.Left > 0})
	s.Left = max(s.Left-1, 0)
	return nil
}

func open(ctx context.Context, cfg sheaf.Config, payments string) (*entity.Instance[kinds], http.Handler, error) {
	limits := entity.CallLimits{Timeout: 3 * time.Second}
	app := entity.NewApp[kinds]("shop",
		entity.Answers[place](), entity.Applies[expire](), entity.Applies[reserved](), entity.Applies[restock](), entity.Applies[reserve](),
		entity.Calls(book[charge](payments), limits), entity.Calls(book[refund](payments), limits))
	app.Reversible = true
	in, err := sheaf.Open(ctx, cfg, app)
	if err != nil {
		return nil, nil, err
	}
	all, err := view.Of(ctx, in, nil)
	if err != nil {
		return nil, nil, errors.Join(err, in.Close(ctx))
	}
	list := func(by func(*Order) (group string, rank int, in bool)) http.HandlerFunc {
		index := entity.NewIndex(all, by)
		return func(w http.ResponseWriter, r *http.Request) {
			if err := all.Sync(r.Context()); err != nil {
				http.Error(w, "try again later", http.StatusServiceUnavailable)
			} else if page, err := index.Page(r.PathValue("id"), r.FormValue("after"), 10); err != nil {
				http.Error(w, err.Error(), http.StatusBadRequest)
			} else {
				w.Header().Set("Content-Type", "application/json")
				_ = json.NewEncoder(w).Encode(page) // the client may have left
			}
		}
	}
	mux := http.NewServeMux()
	mux.Handle("PUT /orders/{id}", web.Ask[place](in, web.Config[entity.Event]{}))
	mux.Handle("POST /stock/{id}", web.Tell[restock](in, web.Config[entity.Event]{}))
	mux.Handle("GET /orders/{id}/status", web.Watch(all, func(o *Order) string { return o.Status }))
	mux.Handle("GET /customers/{id}/orders", list(func(o *Order) (string, int, bool) { return o.Place.Customer, 0, true }))
	mux.Handle("GET /biggest", list(func(o *Order) (string, int, bool) { return "", -o.Place.Cents, o.Status == "paid" }))
	return in, mux, nil
}
