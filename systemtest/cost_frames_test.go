//go:build slow

package systemtest_test

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/backend/backendtest"
	"github.com/sheaf-go/sheaf/internal/testkit/slowtest"
)

// Each member has callers, so that epochs follow each other without a pause. One then also reads 2,000
// events a second, which reach nearly every vnode in each epoch.
func TestSlowSourceAddsFewFrames(t *testing.T) {
	t.Parallel()
	slowtest.Costly(t)
	for _, members := range []int{4, 16} {
		inCluster(t, members, func(t *testing.T, c *virtualCluster) {
			ctx, cancel := context.WithCancel(t.Context())
			var callers sync.WaitGroup
			defer callers.Wait()
			defer cancel()
			for i, in := range c.all {
				c.faults[i].Add(backendtest.Rule{Op: backendtest.Create, Delay: 20 * time.Millisecond})
				for caller := range 2 {
					callers.Go(func() {
						for n := 0; ctx.Err() == nil; n++ {
							_, _ = sheaf.Ask[sheaf.Ignored](ctx, in, event{Key: fmt.Sprint(i, " ", caller, " ", n), Add: 1})
						}
					})
				}
			}

			reader := c.all[1]
			without := framesInASecond(reader)
			log := &script{chunk: 2, every: time.Millisecond}
			for n := range 10_000 {
				log.events = append(log.events, event{Key: fmt.Sprint("line ", n), Add: 1})
			}
			valueOf(reader.Attach(ctx, "log", log))(t)
			with := framesInASecond(reader)
			t.Logf("%d members: %d frames a second with the source, and %d without", members, with, without)
			if with > 5*without || hasRead(reader) < 1000 {
				t.Errorf("%d members: %d frames with %d events of a source, and %d without",
					members, with, hasRead(reader), without)
			}
		}, withDefaultCapacity)
	}
}

// The key of one source needs twice the time that it has. Its batches must not keep those of another
// source in flight, where they would fill the window long before the key is known to be slow.
func TestSlowKeyHoldsBackNoBundleOfOtherVnodes(t *testing.T) {
	t.Parallel()
	slowtest.Costly(t)
	var slow string
	inCluster(t, 2, func(t *testing.T, c *virtualCluster) {
		fast := &script{log: "fast", chunk: 20, every: time.Millisecond}
		for n := range 40_000 {
			fast.events = append(fast.events, event{Key: fmt.Sprint("line ", n), Add: 1})
		}
		hot := &script{log: "hot", chunk: 1, every: 10 * time.Millisecond}
		hot.events = slices.Repeat([]event{{Key: slow, Add: 1}}, 300)
		valueOf(c.all[0].Attach(t.Context(), "fast", fast))(t)
		valueOf(c.all[0].Attach(t.Context(), "hot", hot))(t)
		go func() { // a caller who waits makes the window narrow
			for t.Context().Err() == nil {
				if _, err := sheaf.Ask[sheaf.Ignored](t.Context(), c.all[0], event{Key: "x"}); err != nil {
					return
				}
				select {
				case <-time.After(100 * time.Millisecond):
				case <-t.Context().Done():
				}
			}
		}()
		quiet(2 * time.Second)
		if read := hasRead(c.all[0]); read < 30_000 {
			t.Errorf("%d of 40,000 events are read", read)
		}
	}, withDefaultCapacity, func(c *virtualCluster) {
		slow = c.keyOf(1)
		c.change = func(app *tallyApp) {
			app.Outputs = nil
			app.Update = func(_ *sheaf.Turn, sum *int64, e event) error {
				if *sum += e.Add; e.Key == slow {
					quiet(20*time.Millisecond + time.Microsecond)
				}
				return nil
			}
		}
		for i := range c.configs {
			c.configs[i].Epoch, c.configs[i].SealTimeout = time.Second, 20*time.Second
		}
	})
}

func withDefaultCapacity(c *virtualCluster) {
	c.change = func(app *tallyApp) { app.Outputs = nil }
	each := 256 / len(c.configs)
	for i := range c.configs {
		c.configs[i].State.VnodeCapacity = 256
		c.configs[i].State.Vnodes = backend.ListVnodes(backend.VnodeRange{First: i * each, Last: (i+1)*each - 1})
	}
}

// framesInASecond counts the frames that a member sends, after a warm-up.
func framesInASecond(in *tallyInstance) uint64 {
	sent := func() (frames uint64) {
		for _, peer := range in.Status().Peers {
			frames += peer.Sent
		}
		return frames
	}
	quiet(500 * time.Millisecond)
	before := sent()
	quiet(time.Second)
	return sent() - before
}
