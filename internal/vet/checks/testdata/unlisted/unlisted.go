package unlisted

import (
	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/internal/vet/checks/testdata/shop"
	"github.com/sheaf-go/sheaf/saga"
)

type kinds struct {
	Order *shop.Order
	Stock *shop.Stock
	Trip  *Trip
}

type Trip struct{ Saga saga.State }

type mail struct{ entity.Returns[bool] }

var lines = entity.NewCollection[shop.Order, entity.Seq, string]("lines")

func init() {
	entity.NewApp[kinds]("shop",
		entity.Answers[place](),
	)
}

type place struct{}

func (place) Apply(t *entity.Turn, o *shop.Order) error {
	entity.Send(t, t.ID(), place{})
	entity.Send(t, "tea", shop.Take{})                      // want `does not list Take.*entity.Applies\[Take\]`
	entity.Append(t, lines, "placed")                       // want `lines.Part`
	entity.Call(t, mail{})                                  // want `entity.Calls`
	entity.Send(t, "17", saga.Start[Trip]{})                // want `saga.New`
	o.Cents = entity.Use[int](t)                            // want `entity.Provide`
	_, err := entity.AskStep(t, "tea", shop.Count{}).Wait() // want `entity.Answers`
	if err == nil {
		return entity.ContinueApply(t, settle{}) // want `does not list settle`
	}
	return err
}

// With this method, entity.Answers lists place as a command too.
func (place) Answer(*entity.Turn, *shop.Order) (int, error) { return 0, nil }

type settle struct{}

func (settle) Apply(*entity.Turn, *shop.Order) error { return nil }

func (settle) Failed(*entity.Turn, *shop.Order, error) {}

type visitor struct{}

func (visitor) Join(*entity.Turn, *shop.Order) error { return nil }

func (visitor) Leave(*entity.Turn, *shop.Order) {}

func enter(in *entity.Instance[kinds]) {
	entity.Join(nil, in, "17", "", visitor{}) // want `does not list visitor.*entity.Joins\[visitor\]`
}
