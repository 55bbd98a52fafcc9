//go:build slow

package entity_test

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/internal/engine/storehook"
)

// An idle process does not notice at once that another one has taken its bucket over.
func TestAwaitOnADeposedProcessShowsWhatItsSuccessorHasAnswered(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		store, err := backend.InProcess().Open(t.Context())
		must(t, err)
		defer func() { must(t, store.Close()) }()
		ctx := storehook.With(t.Context(), func(backend.Objects) backend.Objects { return store.Objects() })
		ctx, cancel := context.WithTimeout(ctx, time.Minute)
		defer cancel()
		config := sheaf.Config{State: backend.ObjectStore("mem://", "n0")}

		deposed, err := sheaf.Open(ctx, config, directApp())
		must(t, err)
		defer func() { _ = deposed.Close(ctx) }()
		must(t, entity.Tell(ctx, deposed, "ann", credit{1}))
		pass(3300 * time.Millisecond)

		successor, err := sheaf.Open(ctx, config, directApp())
		must(t, err)
		defer func() { must(t, successor.Close(ctx)) }()
		must(t, entity.Tell(ctx, successor, "ann", credit{1}))

		ann, err := entity.Await(ctx, deposed, "ann", func(a *Account) bool { return a.Cents > 0 })
		must(t, err)
		want(t, "the cents", ann.Cents, 2)
	})
}
