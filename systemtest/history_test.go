//go:build slow

package systemtest_test

import (
	"context"
	"errors"
	"runtime"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/backend/backendtest"
)

// Events that are sent one by one are batches of their own, which take far more memory than the events. The limit of the history
// includes that (I8).
func TestHistoryCountsItsBatches(t *testing.T) {
	t.Parallel()
	segmentsApart(t)
	bubble(t, func(t *testing.T, s *store) {
		cfg := small()
		cfg.State.Cluster.Limits = backend.Limits{History: 1 << 14}
		p := producer(t, s.open(cfg, tallies()), "p")
		s.fail(t)
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		for n := range 1000 {
			if _, err := p.Send(ctx, event{Key: "a", Add: 1}); err != nil {
				if n > 40 || !errors.Is(err, context.DeadlineExceeded) {
					t.Errorf("the history took %d batches: %v", n, err)
				}
				return
			}
			synctest.Wait()
		}
		t.Error("the history has no limit")
	})
}

// A few events that are kept do not hold the memory of the large batches that came before them.
func TestHistoryOfFewEventsIsSmall(t *testing.T) {
	segmentsApart(t)
	bubble(t, func(t *testing.T, s *store) {
		p := producer(t, s.open(small(), tallies()), "p")
		for range 10 {
			if _, err := p.SendBatch(t.Context(), make([]event, 1000)); err != nil {
				t.Fatal(err)
			}
		}
		flush(t, p)
		s.fail(t)
		before := heap()
		const few = 1000
		for range few {
			send(t, p, event{Add: 1})
			synctest.Wait()
		}
		if each := (heap() - before) / few; each > 4000 {
			t.Errorf("each event takes %d bytes", each)
		}
	})
}

// fail lets nothing be sealed from now on.
func (s *store) fail(t *testing.T) {
	held := s.faults.Add(backendtest.Rule{Op: backendtest.Create, Key: "segment/*", Hold: true})
	t.Cleanup(held.Release)
}

// heap returns the bytes of live objects.
func heap() int64 {
	runtime.GC()
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return int64(m.HeapAlloc)
}
