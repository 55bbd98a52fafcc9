//go:build slow

package systemtest_test

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/internal/admin/lifecycle"
)

// TestForkWithTheIDsOfProductionChangesNothingThere: the membership lists only the newest process of each id, so it shows the trial alone.
func TestForkWithTheIDsOfProductionChangesNothingThere(t *testing.T) {
	t.Parallel()
	virtually(t, func(t *testing.T, c *virtualCluster) {
		all := c.newcomers("n1", "n2", "n3")
		p := producer(t, all[0], "p")
		send(t, p, serials(0, 100)...)
		flush(t, p)
		quiet(10 * time.Second)
		fork := newStore(t)
		valueOf(lifecycle.Fork(t.Context(), c.s.origin(), fork.objects, "", nil))(t)
		before := c.s.opened().Newest.Assignment.Version

		trial, end := context.WithCancel(t.Context())
		var running sync.WaitGroup
		for n := 1; n <= 3; n++ {
			running.Go(func() {
				for life := 0; trial.Err() == nil; life++ { // as a supervisor would
					state := backend.ObjectStore("mem://", fmt.Sprint("n", n))
					state.VnodeCapacity, state.Discovery, state.Cluster.Listen = 16, backend.DiscoveryDynamic, fmt.Sprintf("127.0.0.1:%d%d", 2+life, n)
					if in, err := sheaf.Open(c.on(trial, fork.objects), sheaf.Config{State: state, Membership: c.roster.Membership(0)}, tallies()); err == nil {
						select {
						case <-in.Done():
						case <-trial.Done():
						}
						abort(in)
					}
					quiet(time.Second)
				}
			})
		}
		defer running.Wait()
		defer end()
		for n := 100; n < 2100; n += 100 {
			soon, cancel := context.WithTimeout(t.Context(), time.Second)
			send(t, p, serials(n, n+100)...)
			valueOf(0, p.Flush(soon))(t)
			cancel()
			quiet(time.Second)
		}
		wantTallies(t, "production", live(t, all[2]), talliesUpTo(2100))
		if now := c.s.opened().Newest.Assignment.Version; now != before {
			t.Errorf("the members or owners of production have changed: version %d, before %d", now, before)
		}
	})
}
