package monitor_test

import (
	"context"
	"errors"
	"net/http"
	"strings"
	"sync/atomic"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/monitor"
	"github.com/sheaf-go/sheaf/saga"
)

type (
	travel struct {
		Account *Account
		Refund  *Refund
		Trip    *Trip `cbor:"trip"` // its keys still begin with Trip
	}
	Account struct{ Cents int64 }
	Trip    struct {
		Saga     saga.State
		Customer string
		Hotel    string
		Approver string
		Cents    int64
	}
	Refund struct{ Saga saga.State }
	charge struct{ Cents int64 }
)

// agency has the services of the trips. Their faults last until it is mended.
type agency struct {
	mended   atomic.Bool
	attempts atomic.Int64 // at hotels
}

func (c charge) Apply(t *entity.Turn, a *Account) error {
	if t.ID() == "buggy" && !entity.Use[*agency](t).mended.Load() {
		panic("no currency")
	}
	a.Cents += c.Cents
	return nil
}

// book fails for each hotel with a name. Its backoff is so long that only an operator ends it.
func (a *agency) book(_ context.Context, _ string, t *Trip) error {
	a.attempts.Add(1)
	if t.Hotel == "" || a.mended.Load() {
		return nil
	}
	return entity.RetryAfter(errors.New(t.Hotel+" answers 503 Service Unavailable"), 2*time.Hour)
}

func (a *agency) app(more ...entity.Part) sheaf.App[string, entity.Event, entity.State[travel]] {
	do := func(context.Context, string, *Trip) error { return nil }
	undo := func(_ context.Context, _, _ string, t Trip) error {
		if t.Customer == "stubborn" {
			return entity.RetryAfter(errors.New("no refunds"), 2*time.Hour)
		}
		return nil
	}
	pay := func(t Trip) entity.Event { return entity.Telling(t.Customer, charge{t.Cents}) }
	trips := saga.New(7*24*time.Hour,
		saga.Wait[Trip]("approval", 24*time.Hour, "Approver"),
		saga.Call("flight", do, undo, entity.CallLimits{}),
		saga.Call("hotel", a.book, undo, entity.CallLimits{}),
		saga.Tell("payment", pay, nil),
	)
	refunds := saga.New(7*24*time.Hour, saga.Wait[Refund]("receipt", 24*time.Hour))
	return entity.NewApp[travel]("booking", append(more, trips, refunds, entity.Applies[charge](), entity.Provide(a))...)
}

func start(id, customer, hotel string) entity.Event {
	return entity.Telling(id, saga.Start[Trip]{Input: Trip{Customer: customer, Hotel: hotel, Cents: 48900}})
}

func approve(id string) entity.Event {
	return entity.Telling(id, saga.Signal[Trip]{Step: "approval", Set: Trip{Approver: "kim"}})
}

// forAnn takes everybody but a guest for the operator ann.
func forAnn() monitor.Options {
	check := func(r *http.Request) (string, bool) { return "ann", !strings.HasPrefix(r.URL.Path, "/guest/") }
	return monitor.Options{States: true, Operator: monitor.OperatorFunc(check)}
}

// nasty has markup, a terminal's escape, a reversal of the text, a byte that is no UTF-8, and signs of URLs.
const nasty = hostile + "\x1b[2J\u202e\n\xff#?%&+"
