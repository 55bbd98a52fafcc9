//go:build slow

package systemtest_test

import (
	"context"
	"sync/atomic"
	"testing"
	"time"

	"go.uber.org/zap"

	"github.com/sheaf-go/sheaf"
)

// A vnode hears of an attempt once, and forgets it in a panic. If the network then loses the news of that panic,
// the member must tell the coordinator again, or nothing is sealed until the attempt's time-out.
func TestAttemptThatAVnodeHasForgottenEndsThoughMessagesAreLost(t *testing.T) {
	t.Parallel()
	var panicsOnce atomic.Bool
	withFold := func(c *virtualCluster) {
		fold := func(sum *total, key string, n *int64) {
			if panicsOnce.Swap(false) {
				c.net.Disturb(0, 1)
				time.AfterFunc(10*time.Millisecond, func() { c.net.Disturb(0, 0) })
				panic("exploded")
			}
			sum.add(key, n)
		}
		c.change = func(app *tallyApp) {
			app.Outputs = []sheaf.Outlet{sheaf.NewResult("total", fold, (*total).merge).To(&inbox{})}
		}
		for i := range c.configs {
			c.configs[i].SealTimeout = time.Hour
			c.configs[i].Log = zap.NewNop()
		}
	}

	inCluster(t, 2, func(t *testing.T, c *virtualCluster) {
		p := producer(t, c.all[1], "p")
		panicsOnce.Store(true)
		send(t, p, event{Key: c.keyOf(1), Add: 1})

		ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
		defer cancel()
		if err := p.Flush(ctx); err != nil {
			t.Errorf("no epoch was sealed: %v", err)
		}
		if panicsOnce.Load() {
			t.Error("the fold has not panicked")
		}
	}, withFold)
}
