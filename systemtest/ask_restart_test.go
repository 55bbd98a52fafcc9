//go:build slow

package systemtest_test

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend/backendtest"
)

// A vnode has captured an event whose caller waits. Then another key makes it restart, before it has
// heard of the commit. The store commits the event before that restart, or after it.
func TestAnswerSurvivesARestartOfItsVnode(t *testing.T) {
	t.Parallel()
	causes := map[string]restartCause{
		"a panic":    {events: []event{{Key: "panics"}}},
		"a time-out": {events: []event{{Key: "hangs"}}, turnTimeout: time.Second},
		"a backlog":  {events: slices.Repeat([]event{{Key: "slow"}}, 3000)},
		"a skip":     {events: []event{{Key: "hangs"}}, skipped: true},
	}
	for name, cause := range causes {
		for _, commit := range []time.Duration{100 * time.Millisecond, 7 * time.Second} {
			t.Run(fmt.Sprint(name, " and a commit after ", commit), func(t *testing.T) {
				t.Parallel()
				bubble(t, func(t *testing.T, s *store) { askAcrossRestart(t, s, cause, commit) })
			})
		}
	}
}

// restartCause is a reason for which a vnode restarts.
type restartCause struct {
	events      []event
	turnTimeout time.Duration
	skipped     bool // an operator skips the event that blocks
}

// askAcrossRestart asks the only vnode, delays the commit, and meanwhile makes the vnode restart.
func askAcrossRestart(t *testing.T, s *store, cause restartCause, commit time.Duration) {
	t.Helper()
	app, cfg := withTroubledKeys(t), small()
	app.TurnTimeout = cause.turnTimeout
	cfg.State.VnodeCapacity = 1
	in := s.open(cfg, app)
	web := producer(t, in, "web")
	other, err := in.Resumable(t.Context(), "other")
	check(t, err)

	held := s.faults.Add(backendtest.Rule{
		Op: backendtest.Create, Key: "ledger/0*", Times: 1, Delay: commit,
	})
	var caller sync.WaitGroup
	caller.Go(func() {
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		got, err := sheaf.Ask[int64](ctx, web, event{Key: "asked", Add: 5})
		if got != 5 || err != nil {
			t.Errorf("got the answer %d and the error %v, want 5", got, err)
		}
	})
	<-held.Arrived()
	check(t, other.SendBatch(t.Context(), 1, cause.events))
	if cause.skipped {
		blocked := blockedIn(t, in)
		check(t, in.SkipEvent(t.Context(), blocked.Origin, blocked.Position))
	}
	caller.Wait()

	quiet(2 * time.Minute)
	if got, _, err := in.Get(inTime(t), "asked"); got != 5 || err != nil {
		t.Errorf("the key has %d, with the error %v, want 5", got, err)
	}
}

// The capture from before the restart is never sealed. The event then runs again, and only the answer
// of that second run is right.
func TestAnswerOfAnUnsealedCaptureIsNotGiven(t *testing.T) {
	t.Parallel()
	segmentsApart(t)
	bubble(t, func(t *testing.T, s *store) {
		app, cfg := withTroubledKeys(t), small()
		cfg.State.VnodeCapacity = 1
		var runs atomic.Int64
		update := app.Update
		app.Update = func(turn *sheaf.Turn, sum *int64, e event) error {
			if e.Key == "asked" {
				e.Add = runs.Add(1)
			}
			return update(turn, sum, e)
		}
		in := s.open(cfg, app)
		web, other := producer(t, in, "web"), producer(t, in, "other")

		held := s.faults.Add(backendtest.Rule{
			Op: backendtest.Create, Key: "segment/*", Times: 1, Hold: true,
		})
		var caller sync.WaitGroup
		caller.Go(func() {
			got, err := sheaf.Ask[int64](t.Context(), web, event{Key: "asked"})
			if got < 2 || got != runs.Load() || err != nil {
				t.Errorf("got the answer %d and the error %v, want that of run %d", got, err, runs.Load())
			}
		})
		<-held.Arrived()
		send(t, other, event{Key: "panics"})
		caller.Wait()
		if got := live(t, in)["asked"]; got != runs.Load() {
			t.Errorf("the key has %d, want %d", got, runs.Load())
		}
	})
}

// withTroubledKeys returns an app that answers, and has the keys "slow", "panics" and "hangs".
func withTroubledKeys(t *testing.T) tallyApp {
	app := tallies()
	slowly("slow")(&app)
	update := app.Update
	app.Update = func(turn *sheaf.Turn, sum *int64, e event) error {
		switch e.Key {
		case "panics":
			panic("on purpose")
		case "hangs":
			<-t.Context().Done()
		}
		return update(turn, sum, e)
	}
	return app
}
