//go:build slow

package buckets_test

import (
	"fmt"
	"slices"
	"testing"
	"time"
)

// The newest record then carries no segment, so one get does not prove that it is the newest.
func TestIdleAppIsCheapAfterARestart(t *testing.T) {
	// A lone process also looks at its lease.
	for members, dollars := range map[int]float64{1: 1, 3: 0.5} {
		t.Run(fmt.Sprint(members), func(t *testing.T) {
			inWorld(t, members, func(t *testing.T, w *world) {
				w.credit("ann")
				w.restart()
				<-time.After(time.Minute)
				atMost(t, "dollars", w.billOf(3*time.Minute).dollars(), dollars)
			})
		})
	}
}

func (w *world) restart() {
	for _, in := range slices.Backward(w.members) {
		must(w.t, in.Close(w.t.Context()))
	}
	for n := range w.members {
		w.members[n] = open(w, n, bank())
	}
}
