//go:build slow

package observing_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"go.opentelemetry.io/otel/trace"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/saga"
)

type (
	kinds struct {
		Order *Order
		Stock *Stock
		Trip  *Trip
	}
	Order struct {
		Cents, Reminders int
		Ended            bool
		CallTrace        string
	}
	Stock struct{ Taken int }
	Trip  struct{ Saga saga.State }

	Prices map[string]int

	place    struct{ Item string }
	reserve  struct{ Order string }
	reserved struct{}
	charge   struct{}
	remind   struct {
		After  time.Duration
		Panics bool
	}
	show  struct{}
	leave struct{}
)

func (c place) Apply(t *entity.Turn, o *Order) error {
	if o.Cents != 0 {
		return errors.New("it is placed already")
	}
	o.Cents = entity.Use[Prices](t)[c.Item]
	t.Log().Info("placed", "cents", o.Cents)
	entity.Send(t, c.Item, reserve{t.ID()})
	return nil
}

func (c reserve) Apply(t *entity.Turn, s *Stock) error {
	if t.ID() == "gold" {
		return errors.New("sold out")
	}
	s.Taken++
	entity.Send(t, c.Order, reserved{})
	return nil
}

func (reserve) Refused(_ *entity.Turn, o *Order, _ error) { o.Ended = true }

func (reserved) Apply(t *entity.Turn, _ *Order) error {
	entity.Call(t, charge{})
	return nil
}

// pay fails once, and returns the trace that its context has.
func pay(ctx context.Context, _ string, _ charge) (string, error) {
	if entity.Try(ctx) == 1 {
		return "", entity.RetryAfter(errors.New("503 \xff"), time.Minute)
	}
	return trace.SpanContextFromContext(ctx).TraceID().String(), nil
}

func (charge) Done(_ *entity.Turn, o *Order, traceID string, _ error) {
	o.Ended = true
	o.CallTrace = traceID
}

func (c remind) Apply(t *entity.Turn, o *Order) error {
	o.Reminders++
	if c.After > 0 {
		entity.SendAfter(t, c.After, t.ID(), remind{Panics: c.Panics})
	} else if c.Panics {
		panic("a bug")
	}
	return nil
}

func (show) Answer(_ *entity.Turn, o *Order) (int, error) { return o.Cents, nil }

func (leave) Apply(t *entity.Turn, _ *Order) error {
	t.Delete()
	return nil
}

func newShop(more ...entity.Part) sheaf.App[string, entity.Event, entity.State[kinds]] {
	book := func(context.Context, string, *Trip) error { return nil }
	cancel := func(context.Context, string, string, Trip) error { return nil }
	return entity.NewApp[kinds]("shop", append(more,
		entity.Applies[place](), entity.Applies[reserve](), entity.Applies[reserved](), entity.Applies[remind](),
		entity.Answers[show](), entity.Applies[leave](), entity.Calls(pay, entity.CallLimits{}),
		saga.New(time.Hour, saga.Call("flight", book, cancel, entity.CallLimits{}), saga.Wait[Trip]("approval", time.Minute)),
	)...)
}

func onDisk(t *testing.T) sheaf.Config {
	state := backend.Local(t.TempDir())
	state.VnodeCapacity = 4
	return sheaf.Config{State: state}
}

// open runs the shop with its prices until the test ends.
func open(t *testing.T, cfg sheaf.Config, more ...entity.Part) *entity.Instance[kinds] {
	prices := entity.Provide(Prices{"tea": 450, "gold": 9000})
	in := must(sheaf.Open(t.Context(), cfg, newShop(append(more, prices)...)))
	t.Cleanup(func() {
		// Some tests leave a command that waits for a fix.
		if err := in.Close(context.WithoutCancel(t.Context())); !strings.Contains(fmt.Sprint(err), "waits for a fix") {
			must(0, err)
		}
	})
	return in
}

func awaitEnd(t *testing.T, in *entity.Instance[kinds], id string) Order {
	return must(entity.Await(t.Context(), in, id, func(o *Order) bool { return o.Ended }))
}

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}
