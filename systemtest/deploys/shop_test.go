//go:build slow

package deploys_test

import (
	"context"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/saga"
)

type (
	kinds struct {
		Account *Account
		Trip    *Trip
	}
	Account struct{ Cents int }
	Trip    struct {
		Saga  saga.State
		Steps string
	}

	app      = sheaf.App[string, entity.Event, entity.State[kinds]]
	instance = entity.Instance[kinds]

	payIn struct{ Cents int }
	bonus struct{}
	// Circle sends itself, so one is always in flight.
	Circle struct{ Euros, Unused int }
	draft  struct{}
)

func (c payIn) Apply(_ *entity.Turn, a *Account) error {
	a.Cents += c.Cents
	return nil
}

func (bonus) Apply(*entity.Turn, *Account) error { return nil }

func (c Circle) Apply(t *entity.Turn, _ *Account) error {
	<-time.After(50 * time.Millisecond) // or else virtual time would stand still
	entity.Send(t, t.ID(), c)
	return nil
}

func (draft) Apply(t *entity.Turn, trip *Trip) error {
	trip.Steps = "draft"
	entity.SendAfter(t, time.Hour, t.ID(), draft{})
	return nil
}

func pay() entity.Event { return entity.Telling("ann", payIn{1}) }

func shop(version int, parts ...entity.Part) app {
	a := entity.NewApp[kinds]("shop", append(parts, entity.Applies[payIn]())...)
	a.Version = version
	return a
}

func reversible(a app) app {
	a.Reversible = true
	return a
}

func step(name string) saga.Step[Trip] {
	do := func(_ context.Context, _ string, t *Trip) error {
		t.Steps += name
		return nil
	}
	return saga.Call(name, do, func(context.Context, string, string, Trip) error { return nil }, entity.CallLimits{})
}

// trips returns a saga that waits for an approval, and then takes some steps.
func trips(steps ...saga.Step[Trip]) entity.Part {
	return saga.New(time.Hour, append([]saga.Step[Trip]{saga.Wait[Trip]("approval", time.Hour)}, steps...)...)
}

// approve ends a trip, and returns the steps that it has taken.
func (s *site) approve(in *instance, id string) string {
	s.t.Helper()
	s.tell(in, entity.Telling(id, saga.Signal[Trip]{Step: "approval"}))
	trip, err := saga.Result[Trip](s.context(), in, id)
	must(s.t, err)
	return trip.Steps
}
