//go:build slow

package entity_test

import (
	"fmt"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/internal/testkit/slowtest"
	"github.com/sheaf-go/sheaf/sheaftest"
)

func TestAwaitReadsAgainOnlyWhenItsEntityHasChanged(t *testing.T) {
	slowtest.Costly(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const callers = 30
		ctx, in := t.Context(), sheaftest.NewCluster(t, directApp(), 3).Member(1)
		var reads, returned atomic.Int64
		for n := range callers {
			go func() {
				_, err := entity.Await(ctx, in, fmt.Sprint(n), func(a *Account) bool {
					reads.Add(1)
					return a.Cents > 0
				})
				if err == nil {
					returned.Add(1)
				}
			}()
		}
		creditAll := func(prefix string, count int) {
			var events []entity.Event
			for n := range count {
				events = append(events, entity.Telling(fmt.Sprint(prefix, n), credit{1}))
			}
			for _, o := range sheaf.AskAll[sheaf.Ignored](ctx, in, sheaf.Once{}, events) {
				must(t, o.Err)
			}
			pass(200 * time.Millisecond)
		}
		for range 20 {
			creditAll("other ", 500)
		}
		if n := reads.Load(); n > 4*callers {
			t.Errorf("got %d reads for %d callers in 20 epochs, want at most 4 each", n, callers)
		}
		creditAll("", callers)
		pass(time.Second)
		want(t, "the callers that have returned", returned.Load(), callers)
	})
}
