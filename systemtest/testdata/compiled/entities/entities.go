// Package entities opens an app of entities, and asks one.
package entities

import (
	"context"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/entity"
)

type (
	kinds   struct{ Counter *counter }
	counter struct{ N int }
	add     struct{ N int }
)

func (c add) Answer(_ *entity.Turn, to *counter) (int, error) {
	to.N += c.N
	return to.N, nil
}

// Count adds one to a counter in memory.
func Count(ctx context.Context) (int, error) {
	in, err := sheaf.Open(ctx, sheaf.Config{}, entity.NewApp[kinds]("counters", entity.Answers[add]()))
	if err != nil {
		return 0, err
	}
	return entity.Ask(ctx, in, "a", add{1})
}
