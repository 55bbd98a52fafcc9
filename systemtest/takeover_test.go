//go:build slow

package systemtest_test

import (
	"sync"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf/backend/backendtest"
)

// A coordinator dies after it has created a record, and before it has told anyone. The others find that record, which is no sign of life.
func TestLastRecordOfADeadCoordinatorDelaysNoTakeOver(t *testing.T) {
	t.Parallel()
	for name, death := range map[string]struct {
		silent bool // its machine is gone, so that nothing refuses connections
		within time.Duration
	}{
		"killed": {within: 300 * time.Millisecond},
		"silent": {silent: true, within: 7 * time.Second},
	} {
		virtually(t, func(t *testing.T, c *virtualCluster) {
			c.epoch = time.Minute
			late := backendtest.Rule{Op: backendtest.Create, Key: "ledger/0*", After: true, Delay: 400 * time.Millisecond}
			first := valueOf(c.newcomer(t.Context(), "n0", late))(t)
			next := c.newcomers("n1", "n2")[0]
			quiet(10 * time.Second)
			known := next.Status().Record
			var calls sync.WaitGroup
			defer calls.Wait()
			calls.Go(func() { _, _ = first.Producer(t.Context(), "p") })
			if quiet(late.Delay / 2); death.silent {
				defer c.net.Suspend(addressOf("n0"))()
			} else {
				c.net.Crash(addressOf("n0"))
			}
			calls.Go(func() { abort(first) }) // returns only after the suspension
			quiet(death.within)
			if st := next.Status(); st.Coordinator.Instance != "n1" || st.Term != known+2 {
				t.Errorf("%s: after %v, %s coordinates from record %d; want n1 from %d", name, death.within, st.Coordinator.Instance, st.Term, known+2)
			}
		})
	}
}
