package undone

import (
	"context"
	"errors"

	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/saga"
)

type Trip struct {
	Saga saga.State
	Room string
}

func book(_ context.Context, id string, t *Trip) error {
	t.Room = id
	return nil
}

func wrong(_ context.Context, _, _ string, t Trip) error {
	return errors.New(t.Room) // want `t.Room is then empty`
}

func right(_ context.Context, _, undoneID string, t Trip) error { return errors.New(undoneID + t.Room) }

var _, _ = saga.Call("a", book, wrong, entity.CallLimits{}), saga.Call("b", book, right, entity.CallLimits{})
