//go:build slow

package systemtest_test

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"
)

// TestStaticMembersCloseSecondsApart closes members three seconds apart, while each program sends until its own member closes.
func TestStaticMembersCloseSecondsApart(t *testing.T) {
	t.Parallel()
	for _, turns := range [][]int{{0, 1, 2}, {2, 0, 1}, {0, 0, 0}} {
		var results inbox
		inCluster(t, 3, func(t *testing.T, c *virtualCluster) {
			c.net.Disturb(5*time.Millisecond, 0.05)
			var all sync.WaitGroup
			var accepted atomic.Int64
			for i, in := range c.all {
				p := producer(t, in, fmt.Sprint("p", i))
				all.Go(func() {
					for n := 0; ; n++ {
						if _, err := p.Send(t.Context(), event{Key: fmt.Sprint(n), Add: 1}); err != nil {
							return
						}
						accepted.Add(1)
						quiet(400 * time.Millisecond)
					}
				})
			}
			for i, in := range c.all {
				all.Go(func() {
					quiet(time.Duration(3*turns[i]) * time.Second)
					ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
					defer cancel()
					if err := in.Close(ctx); err != nil {
						t.Errorf("turns %d, member %d: %v", turns, i, err)
					}
				})
			}
			if all.Wait(); results.last(t).Value.Sum != accepted.Load() {
				t.Errorf("turns %d: got %+v, want %d events", turns, results.last(t), accepted.Load())
			}
		}, func(c *virtualCluster) { c.sinks = append(c.sinks, &results) })
	}
}

func TestStaticMemberLingersOnlyWhileItIsOfUse(t *testing.T) {
	t.Parallel()
	for _, x := range []struct {
		input, crash bool
		limit, want  time.Duration
	}{
		{false, false, time.Hour, 0},
		{true, true, time.Hour, 0},
		{true, false, time.Hour, 8 * time.Second},
		{true, false, 4 * time.Second, 3 * time.Second},
	} {
		inCluster(t, 3, func(t *testing.T, c *virtualCluster) {
			if x.input {
				producer(t, c.all[0], "p")
			}
			if x.crash {
				c.crash(2)
			}
			ctx, cancel := context.WithTimeout(t.Context(), x.limit)
			defer cancel()
			began := time.Now()
			if err := c.all[1].Close(ctx); err != nil || time.Since(began).Truncate(time.Second) != x.want {
				t.Errorf("%+v: got %v after %v", x, err, time.Since(began))
			}
		})
	}
}

// The sources of a member that closes too late do not keep it waiting, and lose nothing.
func TestSourcesDoNotWaitForAMemberThatHasClosed(t *testing.T) {
	t.Parallel()
	inCluster(t, 2, func(t *testing.T, c *virtualCluster) {
		closeAll(t, c.all[1])
		log := scripted([]event{{Key: c.keyOf(0), Add: 1}, {Key: c.keyOf(1), Add: 2}})
		if _, err := c.all[0].Attach(t.Context(), "s", log); err != nil {
			t.Fatal(err)
		}
		eventually(t, "the events are read", func() bool { return hasRead(c.all[0]) == 2 })
		began := time.Now()
		if closeAll(t, c.all[0]); time.Since(began) > time.Second {
			t.Errorf("the close took %v", time.Since(began))
		}
		c.open(0)
		c.open(1)
		end, err := c.all[0].Attach(t.Context(), "s", log)
		if err != nil {
			t.Fatal(err)
		}
		<-end
		wantTallies(t, "after the next start", live(t, c.all[1]), map[string]int64{c.keyOf(0): 1, c.keyOf(1): 2})
	})
}
