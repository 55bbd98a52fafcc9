// Package sagas declares an app with a saga.
package sagas

import (
	"context"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/saga"
)

type (
	// Kinds lists the entities.
	Kinds struct{ Trip *trip }
	trip  struct{ Saga saga.State }
)

func book(context.Context, string, *trip) error { return nil }

// Trips books each trip in one step.
func Trips() sheaf.App[string, entity.Event, entity.State[Kinds]] {
	return entity.NewApp[Kinds]("trips", saga.New(time.Hour, saga.Call("book", book, nil, entity.CallLimits{})))
}
