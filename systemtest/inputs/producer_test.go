//go:build slow

package inputs_test

import (
	"errors"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
)

// doubling returns an app with event time. An event with cents sets a timer, which doubles the sum.
func doubling() app {
	a := sums("doubling")
	a.TimeOf = func(event) time.Time { return time.Unix(1000, 0) }
	a.Update = func(t *sheaf.Turn, sum *int, e event) error {
		*sum += e.Cents
		if e.Cents > 0 {
			t.WakeAt(t.Now().Add(time.Hour))
		}
		return nil
	}
	a.Wake = func(_ *sheaf.Turn, _ string, sum *int) error { *sum *= 2; return nil }
	return a
}

func TestCloseFailsIfNothingCanFireTheTimers(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		state := newStore(t)
		in := open(t, state, doubling())
		send(t, in, event{"no timer", 0})
		must(t, in.Close(t.Context()))

		in = open(t, state, doubling())
		send(t, in, event{"a", 3})
		err := in.Close(t.Context())
		if _, is := errors.AsType[*backend.ConfigError](err); !is {
			t.Fatalf("got %v, want a ConfigError", err)
		}

		// The remedy still finds the timer.
		in = open(t, state, doubling())
		r, err := in.Resumable(t.Context(), "rows")
		must(t, err)
		must(t, r.Finish(t.Context()))
		must(t, in.Settle(t.Context()))
		wantSum(t, in, "a", 6)
		must(t, in.Close(t.Context()))
	})
}
