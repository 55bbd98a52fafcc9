package window_test

import (
	"fmt"
	"maps"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/window"
)

// withBalance adds the side of each event to a balance beside the state of an app.
func withBalance(a app) app {
	update := a.Update
	a.Update = func(t *sheaf.Turn, s *state, e event) error {
		s.Balance += e.Side
		return update(t, s, e)
	}
	return a
}

// wantBalances ends the input, and compares the keys that are left.
func (x *trial) wantBalances(want map[string]int) {
	x.t.Helper()
	x.End()
	got := map[string]int{}
	for key, s := range x.States() {
		got[key] = s.Balance
	}
	if !maps.Equal(got, want) {
		x.t.Errorf("the keys that are left have the balances %v, want %v", got, want)
	}
}

// visits returns two apps whose keys count their events, and end after ten silent seconds.
func (x *trial) visits() map[string]app {
	apply := func(t *sheaf.Turn, e event) {
		x.out.Emit(t, fmt.Sprint(e.Key, " at ", e.Second, " existed ", t.Existed()))
	}
	return map[string]app{
		"Expiry": withExpiry(window.Expiry[string, event, int]{
			After: 10 * time.Second,
			Apply: func(t *sheaf.Turn, n *int, e event) error {
				apply(t, e)
				*n++
				return nil
			},
			Expired: func(t *sheaf.Turn, key string, n int) { x.out.Emit(t, fmt.Sprint(key, " ends after ", n)) },
		}),
		"InOrder": ordered(window.InOrder[string, event, diary]{
			Apply: func(t *sheaf.Turn, d *diary, e event) error {
				apply(t, e)
				d.Text += "x"
				t.WakeAt(t.Now().Add(10 * time.Second))
				return nil
			},
			Woken: func(t *sheaf.Turn, key string, d *diary) error {
				x.out.Emit(t, fmt.Sprint(key, " ends after ", len(d.Text)))
				t.Delete()
				return nil
			},
		}),
	}
}

func TestBalanceOutlivesTheFieldBesideIt(t *testing.T) {
	t.Parallel()
	for _, name := range []string{"Expiry", "InOrder"} {
		t.Run(name, func(t *testing.T) {
			try(t, func(x *trial) {
				x.start(withBalance(x.visits()[name]))
				x.step(event{"rich", 1, 5}, event{"rich", 2, 2}, event{"spent", 3, 4}, event{"poor", 30, 0})

				// The new owners know only what was stored.
				for member := range 2 {
					x.Crash(member)
					x.Start(member)
				}
				x.step(event{"rich", 40, 1}, event{"spent", 41, -4})

				x.wantBalances(map[string]int{"rich": 8})
				x.wantLines(
					"rich at 1 existed false", "rich at 2 existed true", "rich ends after 2",
					"rich at 40 existed false", "rich ends after 1",
					"spent at 3 existed false", "spent ends after 1",
					"spent at 41 existed false", "spent ends after 1",
					"poor at 30 existed false", "poor ends after 1",
				)
			})
		})
	}
}

// The event of a plain producer lets the one that waits run, and both are refused.
func TestKeyGoesOnceAllItsEventsAreRefused(t *testing.T) {
	t.Parallel()
	for name, a := range map[string]app{
		"Expiry": withExpiry(window.Expiry[string, event, int]{
			After: time.Minute,
			Apply: func(*sheaf.Turn, *int, event) error { return errOdd },
		}),
		"InOrder": ordered(window.InOrder[string, event, diary]{
			Apply: func(*sheaf.Turn, *diary, event) error { return errOdd },
		}),
	} {
		t.Run(name, func(t *testing.T) {
			try(t, func(x *trial) {
				a.Lateness = time.Hour
				p := x.open("", x.complete(a), "log")
				p.write("log", event{Key: "a", Second: 1})
				desk, err := p.Producer(x.t.Context(), "desk")
				x.must(err)
				_, err = desk.Send(x.t.Context(), event{Key: "a", Second: 2})
				x.must(err)
				x.must(desk.Flush(x.t.Context()))
				p.finish()
				x.wantRejected(errOdd, 2)
			})
		})
	}
}
