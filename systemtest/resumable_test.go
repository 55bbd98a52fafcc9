//go:build slow

package systemtest_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/backend/backendtest"
	"github.com/sheaf-go/sheaf/internal/testkit/slowtest"
)

func resumable(t *testing.T, in *tallyInstance, name string) *sheaf.Resumable[event] {
	t.Helper()
	r, err := in.Resumable(t.Context(), name)
	if err != nil {
		t.Fatal(err)
	}
	return r
}

// push sends the events numbered from to to. Each adds its number to its key.
func push(t *testing.T, r *sheaf.Resumable[event], from, to uint64) {
	t.Helper()
	for n := from; n <= to; n++ {
		if err := r.Send(t.Context(), n, event{Key: fmt.Sprint("key ", n%10), Add: int64(n)}); err != nil {
			t.Fatalf("send %d: %v", n, err)
		}
	}
}

// A resumable producer continues behind the sealed events, and an event that is sent twice counts once (I4).
func TestResumableGoesOnAfterACrash(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T, s *store) {
		in := s.open(small(), tallies())
		r := resumable(t, in, "r")
		push(t, r, 1, 1000)
		flush(t, r)
		push(t, r, 1001, 1500)
		s.crash(in)
		wantError(t, "send after the crash", r.Send(t.Context(), 1501, event{}), sheaf.ErrClosed)

		in = s.open(small(), tallies())
		r = resumable(t, in, "r")
		if at := r.Sealed(); at < 1000 || at > 1500 {
			t.Fatalf("sealed: got %d, want 1000 to 1500", at)
		}
		push(t, r, r.Sealed()+1, 2000)
		push(t, r, 900, 1100) // sent before, so they are ignored
		flush(t, r)
		if got, want := sum(live(t, in)), int64(2000*2001/2); got != want {
			t.Errorf("got %d, want %d", got, want)
		}
		if at := r.Sealed(); at != 2000 {
			t.Errorf("sealed after flush: got %d, want 2000", at)
		}
	})
}

// TestAbandonedResumableHoldsNothingUp: the call that opens a resumable producer is given up just before a record grants it. The next epoch
// must not wait for the cut of this producer.
func TestAbandonedResumableHoldsNothingUp(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T, s *store) {
		in := s.open(small(), tallies())
		p := producer(t, in, "p")
		stuck := s.faults.Add(backendtest.Rule{Op: backendtest.Create, Key: "ledger/*", Hold: true, Times: 1})
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		_, err := in.Resumable(ctx, "r")
		wantError(t, "open", err, context.DeadlineExceeded)
		stuck.Release()
		quiet(time.Second)
		send(t, p, event{Key: "a", Add: 1})
		soon, end := context.WithTimeout(t.Context(), 3*time.Second)
		defer end()
		if err := p.Flush(soon); err != nil {
			t.Fatalf("the next epoch: %v", err)
		}
		r := resumable(t, in, "r")
		push(t, r, 1, 10)
		flush(t, r)
	})
}

// The positions of a resumable producer may have gaps, as the ids of rows have.
func TestPositionsOfAResumableMayHaveGaps(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T, s *store) {
		in := s.open(small(), tallies())
		r := resumable(t, in, "r")
		send := func(positions ...uint64) {
			t.Helper()
			for _, at := range positions {
				if err := r.Send(t.Context(), at, event{Key: "a", Add: 1}); err != nil {
					t.Fatal(err)
				}
			}
		}
		send(3, 4, 9)
		flush(t, r)
		send(12, 13)
		flush(t, r)
		send(20, 1<<40)
		s.crash(in)
		in = s.open(small(), tallies())
		r = resumable(t, in, "r")
		send(3, 9, 20, 1<<40, 1<<40+7)
		if err := r.SendBatch(t.Context(), 1<<40+7, ones("a", "b")); err != nil {
			t.Fatal(err)
		}
		flush(t, r)
		if at := r.Sealed(); at != 1<<40+8 {
			t.Errorf("sealed: got %d, want %d", at, uint64(1<<40+8))
		}
		wantTallies(t, "each position once", live(t, in), map[string]int64{"a": 8, "b": 1})
	})
}

func TestInstanceFlushSealsWhatResumablesWereSent(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T, s *store) {
		in := s.open(small(), tallies())
		r := resumable(t, in, "r")
		push(t, r, 1, 5000)
		flush(t, in)
		if at := r.Sealed(); at != 5000 {
			t.Errorf("sealed after the instance's flush: got %d, want 5000", at)
		}
	})
}

func TestCloseSealsWhatResumablesWereSent(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T, s *store) {
		in := s.open(small(), tallies())
		push(t, resumable(t, in, "r"), 1, 5000)
		closeAll(t, in)
		in = s.open(small(), tallies())
		if at := resumable(t, in, "r").Sealed(); at != 5000 {
			t.Errorf("sealed after close: got %d, want 5000", at)
		}
	})
}

func TestFinishedResumableStaysFinished(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T, s *store) {
		in := s.open(small(), tallies())
		r := resumable(t, in, "r")
		push(t, r, 1, 10)
		if err := r.Finish(t.Context()); err != nil {
			t.Fatal(err)
		}
		wantError(t, "send after finish", r.Send(t.Context(), 11, event{}), sheaf.ErrClosed)
		s.crash(in)
		in = s.open(small(), tallies())
		r = resumable(t, in, "r")
		wantError(t, "send after a restart", r.Send(t.Context(), 11, event{}), sheaf.ErrClosed)
		if r.Sealed() != 10 {
			t.Errorf("sealed: got %d, want 10", r.Sealed())
		}
		if err := r.Finish(t.Context()); err != nil {
			t.Errorf("finish again: %v", err)
		}
	})
}

// If the store is slow, a resumable producer waits at the bound of its history, and Status names that bound (I8).
func TestResumableHistoryIsBounded(t *testing.T) {
	t.Parallel()
	segmentsApart(t)
	bubble(t, func(t *testing.T, s *store) {
		cfg := small()
		cfg.State.Cluster.Limits = backend.Limits{History: 1 << 12}
		in := s.open(cfg, tallies())
		r := resumable(t, in, "r")
		stuck := s.faults.Add(backendtest.Rule{Op: backendtest.Create, Key: "segment/*", Hold: true})
		sent := make(chan error, 1)
		go func() {
			var err error
			for n := uint64(1); n <= 1000 && err == nil; n++ {
				err = r.Send(t.Context(), n, event{Key: "a", Add: 1})
			}
			sent <- err
		}()
		eventually(t, "the producer waits", func() bool {
			return slices.Contains(in.Status().Held, "history of producer r")
		})
		stuck.Release()
		if err := <-sent; err != nil {
			t.Fatal(err)
		}
		flush(t, r)
	})
}

func TestContextEndsFlushOfAResumable(t *testing.T) {
	t.Parallel()
	segmentsApart(t)
	bubble(t, func(t *testing.T, s *store) {
		r := resumable(t, s.open(small(), tallies()), "r")
		s.faults.Add(backendtest.Rule{Op: backendtest.Create, Key: "segment/*"})
		push(t, r, 1, 1)
		ctx, cancel := context.WithTimeout(t.Context(), patience/100)
		defer cancel()
		wantError(t, "flush", r.Flush(ctx), context.DeadlineExceeded)
		wantError(t, "finish", r.Finish(ctx), context.DeadlineExceeded)
	})
}

// A call that waits for a resumable producer returns when the instance ends, in every order of the end and the steps of
// the producer's goroutine.
func TestResumableHearsOfTheEnd(t *testing.T) {
	slowtest.Costly(t)
	t.Parallel()
	for range 40 {
		bubble(t, func(t *testing.T, s *store) {
			in := s.open(small(), tallies())
			r, err := in.Resumable(t.Context(), "r")
			if err != nil {
				t.Fatal(err)
			}
			s.faults.Crash()
			finished := make(chan error, 1)
			ctx, cancel := context.WithTimeout(t.Context(), patience)
			defer cancel()
			go func() { finished <- r.Finish(ctx) }()
			go abort(in)
			if err := <-finished; !errors.Is(err, sheaf.ErrClosed) {
				t.Fatalf("finish: got %v, want ErrClosed", err)
			}
		})
	}
}
