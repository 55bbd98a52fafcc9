//go:build slow

package maps_test

import (
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/sheaftest"
)

// Each timer that wakes allocates, so the allocations show whether any has run in the skipped time.
func TestSkipPassesIdleFollowersBy(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const members = 3
		c := sheaftest.NewCluster(t, newApp(), members)
		costOfSkip := func() float64 { return testing.AllocsPerRun(1, func() { c.Skip(12 * time.Hour) }) }
		alone := costOfSkip()

		var rows atomic.Int64
		for i := range members { // one is the owner
			in := c.Member(i)
			go func() {
				for change, err := range entity.FollowMap(t.Context(), in, seats, "matinee") {
					if err != nil && t.Context().Err() == nil {
						t.Error(err)
					}
					rows.Add(int64(len(change.Set)))
				}
			}()
		}
		if followed := costOfSkip(); followed > 2*alone {
			t.Errorf("12 idle hours took %v allocations with followers, and %v without", followed, alone)
		}

		_, err := entity.Ask(t.Context(), c.Member(0), "matinee", reseat{Set: []int{1}})
		must(t, err)
		pass(3 * time.Second)
		if got := rows.Load(); got != members {
			t.Errorf("%d followers have got the row after that, want %d", got, members)
		}
	})
}
