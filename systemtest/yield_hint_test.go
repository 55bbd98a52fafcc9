//go:build slow

package systemtest_test

import (
	"context"
	"errors"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/backend/backendtest"
	"github.com/sheaf-go/sheaf/internal/admin/lifecycle"
	"github.com/sheaf-go/sheaf/internal/engine/storehook"
	"github.com/sheaf-go/sheaf/internal/ledger"
	"github.com/sheaf-go/sheaf/internal/record/yieldhint"
	"github.com/sheaf-go/sheaf/internal/testkit/slowtest"
)

// deaf makes a process read no yield hint.
var deaf = backendtest.Rule{Op: backendtest.Get, Key: yieldhint.Key, Err: backend.ErrNotFound}

// onBucket opens a process whose requests take some time.
func onBucket(t *testing.T, objects backend.Objects, app tallyApp) (*tallyInstance, error) {
	t.Helper()
	return onBucketWithin(t, objects, app, 10*time.Second)
}

func onBucketWithin(t *testing.T, objects backend.Objects, app tallyApp, most time.Duration) (*tallyInstance, error) {
	t.Helper()
	ctx, cancel := context.WithTimeout(storehook.WithPreload(t.Context()), most)
	defer cancel()
	far := func(backend.Objects) backend.Objects { return distant{objects, 15 * time.Millisecond} }
	cfg := small()
	cfg.State.VnodeCapacity, cfg.Retain = 2, 0
	in, err := sheaf.Open(storehook.With(ctx, far), cfg, app)
	if err == nil {
		abortAtEnd(t, in)
	}
	return in, err
}

// busyApp is a process on a bucket with a caller that asks without a pause.
type busyApp struct {
	*tallyInstance
	faults   *backendtest.Faults
	stop     func() // ends the caller; then the fields below may be read
	answered int
	longest  time.Duration
}

func newBusyApp(t *testing.T, s *store) *busyApp {
	t.Helper()
	b := &busyApp{faults: backendtest.NewFaults(s.objects, 1)}
	b.tallyInstance = valueOf(onBucket(t, b.faults, tallies()))(t)
	ctx, cancel := context.WithCancel(t.Context())
	var caller sync.WaitGroup
	b.stop = func() {
		cancel()
		caller.Wait()
	}
	t.Cleanup(b.stop)
	caller.Go(func() {
		for ; ; b.answered++ {
			began := time.Now()
			_, err := sheaf.Ask[sheaf.Ignored](ctx, b.tallyInstance, serials(b.answered, b.answered+1)[0])
			b.longest = max(b.longest, time.Since(began))
			if err != nil {
				return
			}
		}
	})
	quiet(time.Second)
	return b
}

// wantLongestWait ends the caller a while later, and checks its slowest answer.
func (b *busyApp) wantLongestWait(t *testing.T, most time.Duration) {
	t.Helper()
	quiet(3 * time.Second)
	b.stop()
	if b.longest > most {
		t.Errorf("a caller has waited for %v, want at most %v", b.longest, most)
	}
}

func TestBusyAppGivesWayToTools(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T, s *store) {
		b := newBusyApp(t, s)
		var tools sync.WaitGroup
		for _, name := range []string{"a", "b", "c"} {
			tools.Go(func() {
				far := valueOf(lifecycle.Open(t.Context(), distant{s.objects, 30 * time.Millisecond}))(t)
				pin := func(n, newest *ledger.Record) error { return ledger.WithPin(n, name, newest) }
				if _, err := far.Ledger.Amend(t.Context(), lifecycle.NewWriter("pin"), far.Newest, pin); err != nil {
					t.Error(err)
				}
			})
		}
		tools.Wait()
		b.wantLongestWait(t, 1500*time.Millisecond)
		if pins, left := s.opened().Newest.Pins, s.keys(yieldhint.Key); len(pins) != 3 || len(left) > 0 || b.Err() != nil {
			t.Errorf("got the pins %v, the knocks %q and the error %v", pins, left, b.Err())
		}
	})
}

func TestBusyAppGivesWayToANewProcess(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T, s *store) {
		old := newBusyApp(t, s)
		next := valueOf(onBucket(t, s.objects, tallies()))(t)
		old.wantLongestWait(t, time.Second)
		wantError(t, "the old process", old.Err(), sheaf.ErrSuperseded)
		wantTallies(t, "the new process", live(t, next), talliesUpTo(old.answered))
		healthy(t, next)
	})
}

func TestBusyAppGivesWayOnASlowBucket(t *testing.T) {
	t.Parallel()
	for _, request := range []time.Duration{450 * time.Millisecond, 700 * time.Millisecond, 1200 * time.Millisecond} {
		bubble(t, func(t *testing.T, s *store) {
			old := newBusyApp(t, s)
			old.faults.Add(backendtest.Rule{Delay: request})
			began := time.Now()
			next := valueOf(onBucketWithin(t, distant{s.objects, request / 2}, tallies(), 40*request))(t)
			t.Logf("with %v for a request, the takeover took %v", request, time.Since(began))
			old.stop()
			wantTallies(t, "the new process", live(t, next), talliesUpTo(old.answered))
		})
	}
}

func TestNewProcessNamesOneThatDoesNotGiveWay(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T, s *store) {
		old := newBusyApp(t, s)
		old.faults.Add(deaf)
		_, err := onBucket(t, s.objects, tallies())
		if err == nil || !strings.Contains(err.Error(), old.Status().Member.Incarnation.String()) {
			t.Errorf("got %v, want the incarnation of the old process", err)
		}
		if left := s.keys(yieldhint.Key); len(left) > 0 {
			t.Error("the knock stays")
		}
	})
}

func TestNewProcessFindsAGapWithoutGivingWay(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T, s *store) {
		cfg := small()
		cfg.State.VnodeCapacity, cfg.Retain, cfg.Epoch = 2, 0, 110*time.Millisecond
		old := s.open(cfg, tallies())
		s.faults.Add(deaf)
		attach(t, old, "log", &script{events: serials(0, 5000), chunk: 1, every: 25 * time.Millisecond, live: true})
		quiet(time.Second)
		valueOf(onBucket(t, s.objects, tallies()))(t)
	})
}

func TestNoGivingWayToAProcessThatCannotLoad(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T, s *store) {
		old, bad := newBusyApp(t, s), tallies()
		refusal := errors.New("a mistake in the migration")
		bad.Version++
		bad.Migrate = func(int, []byte) (int64, error) { return 0, refusal }
		_, err := onBucket(t, s.objects, bad)
		wantError(t, "the new process", err, refusal)
		old.wantLongestWait(t, 200*time.Millisecond)
		if err := old.Err(); err != nil {
			t.Error(err)
		}
	})
}

func TestGivingWayInVainCostsLittle(t *testing.T) {
	slowtest.Costly(t)
	t.Parallel()
	for name, c := range map[string]struct {
		hints, laterTerm uint64
		most             time.Duration // of ten seconds without a record
	}{
		"killed writer": {hints: 1, most: 2 * time.Second},
		"other term":    {hints: 1, laterTerm: 1},
		"endless":       {hints: 100, most: 4 * time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			bubble(t, func(t *testing.T, s *store) {
				newBusyApp(t, s)
				writer, last := yieldhint.Asker{Store: s.objects}, s.opened().Newest
				var still time.Duration
				for i := range uint64(100) {
					if i < c.hints {
						writer.Lost(t.Context(), last.Term+c.laterTerm, 0)
					}
					quiet(100 * time.Millisecond)
					before := last.Seq
					if last = s.opened().Newest; last.Seq == before {
						still += 100 * time.Millisecond
					}
				}
				if still > c.most || still < c.most/2 {
					t.Errorf("the ledger has stood still for %v, want about %v", still, c.most)
				}
			})
		})
	}
}

func TestQuietAppNeedsNoGivingWay(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T, s *store) {
		in := s.open(small(), tallies())
		look := s.faults.Add(deaf)
		for _, e := range serials(0, 20) {
			quiet(time.Second)
			valueOf(sheaf.Ask[sheaf.Ignored](t.Context(), in, e))(t)
		}
		quiet(time.Minute)
		select {
		case <-look.Arrived():
			t.Error("it has looked for a knock")
		default:
		}
	})
}
