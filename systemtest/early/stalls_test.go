//go:build slow

package early_test

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/view"
)

func onDisk(c *backend.Config) {
	c.Journal = false
	c.FastReplies = true
}

// orderSteadily places an order every 5 ms for three seconds. It returns how many took as long as
// half a write of an epoch, and the number of epochs.
func (r *rig) orderSteadily(ctx context.Context) (stalled int64, epochs sheaf.Epoch) {
	var late atomic.Int64
	var orders sync.WaitGroup
	before := r.in.Status().Epoch
	for i := range 600 {
		orders.Go(func() {
			began := time.Now()
			r.order(ctx, fmt.Sprint(i), place{})
			if time.Since(began) >= writeTime/2 {
				late.Add(1)
			}
		})
		<-time.After(5 * time.Millisecond)
	}
	orders.Wait()
	return late.Load(), r.in.Status().Epoch - before
}

func TestChainsDoNotWaitForTheFilesOfEpochs(t *testing.T) {
	withRig(t, onDisk, func(ctx context.Context, r *rig) {
		must(view.Of(ctx, r.in, nil)) // so that epochs follow each other
		<-time.After(time.Minute)
		if stalled, epochs := r.orderSteadily(ctx); stalled > 0 || epochs < 30 {
			t.Errorf("%d of 600 orders have waited, beside %d epochs; want none, beside 30 or more", stalled, epochs)
		}
	})
}

func TestChainsCauseNoEpochsOfTheirOwn(t *testing.T) {
	withRig(t, onDisk, func(ctx context.Context, r *rig) {
		<-time.After(time.Minute)
		if _, epochs := r.orderSteadily(ctx); epochs > 4 {
			t.Errorf("three seconds of orders took %d epochs, want one a second", epochs)
		}
	})
}

func TestEpochThatFollowsNotesBringsNoSecond(t *testing.T) {
	withRig(t, onDisk, func(ctx context.Context, r *rig) {
		must(view.Of(ctx, r.in, nil))
		<-time.After(time.Minute)
		r.wantEpochs("an order and the next half second", 1, func() {
			r.order(ctx, "o", place{})
			<-time.After(time.Second / 2)
		})
	})
}
