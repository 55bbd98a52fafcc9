//go:build slow

package inputs_test

import (
	"testing"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/sheaftest"
)

// The cents of the events of an order, and so its states.
const (
	placed = iota + 1
	paid
	expired
)

func passedOn() *sheaf.Output[event] { return sheaf.NewOutput[event]("passed on") }

// orders returns an app whose orders expire after a minute. It passes the events of its producer on to a feed.
func orders(name string) app {
	out, a := passedOn(), sums(name)
	a.Outputs = []sheaf.Outlet{out.ToFeed()}
	a.Update = func(t *sheaf.Turn, state *int, e event) error {
		switch {
		case t.Origin() == "desk":
			out.Emit(t, e)
		case e.Cents == placed:
			*state = placed
			t.WakeAt(t.Now().Add(time.Minute))
		case *state == placed:
			*state = paid
			t.WakeAt(time.Time{})
		}
		return nil
	}
	a.Wake = func(_ *sheaf.Turn, _ string, state *int) error { *state = expired; return nil }
	return a
}

func follow(t *testing.T, in *instance, feed sheaf.Feed[event]) {
	t.Helper()
	_, err := in.Follow(t.Context(), "feed", feed)
	must(t, err)
}

func TestNoTimerOvertakesTheBacklogOfAFeed(t *testing.T) {
	t.Parallel()
	for _, writer := range []string{"in this process", "in another process", "stopped"} {
		t.Run(writer, func(t *testing.T) {
			bubble(t, func(t *testing.T) {
				from, to := newStore(t), newStore(t)
				first := open(t, from, orders("first"))
				feed := passedOn().From(first)
				if writer == "in another process" {
					feed = passedOn().FromStore(from)
				}
				second := open(t, to, orders("second"))
				follow(t, second, feed)
				send(t, first, event{"paid", placed})
				send(t, first, event{"unpaid", placed})
				must(t, second.Settle(t.Context()))
				must(t, second.Close(t.Context()))

				send(t, first, event{"paid", paid})
				if writer == "stopped" {
					must(t, first.Close(t.Context()))
				}
				<-time.After(2 * time.Minute)
				second = open(t, to, orders("second"))
				<-time.After(5 * time.Second) // the rest of the program starts
				follow(t, second, feed)
				<-time.After(3 * time.Second)
				wantSum(t, second, "paid", paid)
				wantSum(t, second, "unpaid", expired)
			})
		})
	}
}

func TestIdleFeedsInACircleHoldNoTimerAndCostNoEpoch(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		first, second := open(t, newStore(t), orders("first")), open(t, newStore(t), orders("second"))
		follow(t, first, passedOn().From(second))
		follow(t, second, passedOn().From(first))
		send(t, first, event{"there", placed})
		send(t, second, event{"back", placed})
		<-time.After(time.Minute + 4*time.Second)
		wantSum(t, second, "there", expired)
		wantSum(t, first, "back", expired)

		<-time.After(10 * time.Second)
		before := first.Status().Epoch
		<-time.After(5 * time.Minute)
		if after := first.Status().Epoch; after != before {
			t.Errorf("idle feeds have cost %d epochs", after-before)
		}
	})
}

func TestFeedLetsATestSkipIdleTime(t *testing.T) {
	t.Parallel()
	const day = 24 * time.Hour
	for _, members := range []int{1, 3} {
		bubble(t, func(t *testing.T) {
			out, writer, reader := passedOn(), sums("first"), sums("second")
			writer.Outputs = []sheaf.Outlet{out.ToFeed()}
			writer.Update = func(t *sheaf.Turn, _ *int, e event) error { out.Emit(t, e); return nil }
			began := time.Now()
			reader.Update = func(t *sheaf.Turn, _ *int, e event) error {
				t.WakeAt(began.Add(time.Duration(e.Cents) * day))
				return nil
			}
			reader.Wake = func(_ *sheaf.Turn, _ string, onTime *int) error {
				if time.Since(began)%day < 5*time.Second {
					*onTime++
				}
				return nil
			}
			first := sheaftest.NewCluster(t, writer, members)
			second := sheaftest.Follow(first, out, reader, members)
			first.Send(event{"soon", 7}, event{"later", 30})
			first.Skip(15 * day)
			first.Crash(0) // the feed now searches the store
			first.Start(0)
			second.Skip(365 * day)
			if got := second.States(); got["soon"] != 1 || got["later"] != 1 {
				t.Errorf("got %v, want both timers to fire within five seconds", got)
			}
		})
	}
}
