//go:build slow

package workers_test

import (
	"context"
	"sync"
	"testing"
	"time"
)

func TestAttemptsThatArriveAtOnceKeepTheirRate(t *testing.T) {
	// After the longer cut, the oldest attempts are too late, and are handed out again.
	for _, cut := range []time.Duration{800 * time.Millisecond, 2500 * time.Millisecond} {
		t.Run(cut.String(), func(t *testing.T) {
			inFarm(t, func(t *testing.T, f *farm) {
				var mu sync.Mutex
				var last time.Time
				shortest := time.Hour
				note := func(context.Context, string, render) (string, error) {
					mu.Lock()
					defer mu.Unlock()
					shortest = min(shortest, time.Since(last))
					last = time.Now()
					return "", nil
				}
				for _, slots := range []int{0, 64} {
					limits := withCards(slots)
					limits.Rate = 10
					f.add(note, limits)
				}

				in := f.nodes[0].instance
				must(t, submitAll(t.Context(), in, 100))
				pass(time.Second)
				f.net.Cut("n0", "n1")
				pass(cut)
				f.net.Heal("n0", "n1")
				must(t, awaitAll(t.Context(), in, 100))
				want(t, "attempts", f.attempts(), "[0 100]")

				mu.Lock()
				defer mu.Unlock()
				if shortest < 90*time.Millisecond {
					t.Errorf("two attempts have begun within %v, at a rate of 10", shortest)
				}
			})
		})
	}
}
