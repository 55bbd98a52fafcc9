//go:build slow

package early_test

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/entity"
)

// The turns of a producer's events send no early copies. They leave gaps in streams that never rest.
func TestBusyChainsReturnToTheJournalAfterAGap(t *testing.T) {
	withRig(t, func(c *backend.Config) { c.VnodeCapacity = 2 }, func(ctx context.Context, r *rig) {
		sender := must(r.in.Producer(ctx, "sender"))
		const orders, measured = 900, 300
		var callers sync.WaitGroup
		var quick atomic.Int64
		for n := range orders {
			if n < 50 {
				must(sender.Send(ctx, entity.Telling(fmt.Sprint("sent ", n), place{})))
			}
			callers.Go(func() {
				began := time.Now()
				if o := r.order(ctx, fmt.Sprint(n), place{}); o.Replies != 1 {
					r.t.Errorf("got %+v, want one reply", o)
				}
				if n >= orders-measured && time.Since(began) < writeTime {
					quick.Add(1)
				}
			})
			<-time.After(2 * time.Millisecond)
		}
		callers.Wait()
		if got := quick.Load(); got < measured/2 {
			r.t.Errorf("%d of the last %d orders were quicker than an epoch, want most", got, measured)
		}
	})
}
