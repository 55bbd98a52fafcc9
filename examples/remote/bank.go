package main

import (
	"context"
	"errors"

	"github.com/asynkron/protoactor-go/actor"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/actors/bridge"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/view"
)

// Both nodes know these types.
type (
	kinds struct{ Account *Account }
	// Account is an entity.
	Account struct{ Cents int }
	book    struct{ Cents int }
	receipt struct{ Balance int }
)

var (
	errTooLow = errors.New("the balance is too low")
	receipts  = sheaf.NewOutput[receipt]("receipts") //nolint:gochecknoglobals // the methods of commands emit to it
)

func (c book) Answer(t *entity.Turn, a *Account) (int, error) {
	if a.Cents+c.Cents < 0 {
		return 0, errTooLow
	}
	a.Cents += c.Cents
	entity.Emit(t, receipts, receipt{a.Cents})
	return a.Cents, nil
}

// openBank runs the app in a system, and sends its receipts to the node of the office.
func openBank(ctx context.Context, system *actor.ActorSystem, dir, office string) *sheaf.Instance[string, entity.Event, entity.State[kinds]] {
	app := entity.NewApp[kinds]("bank", entity.Answers[book]())
	app.Errors = []error{errTooLow}
	app.Outputs = []sheaf.Outlet{receipts.To(bridge.RemoteResumer[receipt](system, actor.NewPID(office, "receipts")))}
	in, err := sheaf.Open(ctx, sheaf.Config{State: backend.Disk(dir)}, app)
	must(err)
	producer, err := in.Producer(ctx, "actors")
	must(err)
	all, err := view.Of(ctx, in, nil)
	must(err)
	_, err = system.Root.SpawnNamed(bridge.Serve(bridge.New(in, producer, bridge.Config{}), all), "bank")
	must(err)
	return in
}
