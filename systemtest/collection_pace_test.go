//go:build slow

package systemtest_test

import (
	"context"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf/backend/backendtest"
)

// usage returns the number and the bytes of the objects whose keys begin with a prefix.
func (s *store) usage(prefix string) (objects int, bytes int64) {
	s.t.Helper()
	err := s.objects.List(context.Background(), prefix, func(_ string, size int64) bool { // an instance may call it while the test ends
		objects, bytes = objects+1, bytes+size
		return true
	})
	if err != nil {
		s.t.Fatal(err)
	}
	return objects, bytes
}

// TestDeletesKeepUpWithFlushes (I8): a delete takes longer than an epoch, and a listing much longer.
func TestDeletesKeepUpWithFlushes(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T, s *store) {
		cfg := small()
		cfg.Retain = 16
		p := producer(t, s.open(cfg, tallies()), "p")
		s.faults.Add(backendtest.Rule{Op: backendtest.Create, Delay: 10 * time.Millisecond})
		sealEach(t, p, 40)
		s.faults.Add(backendtest.Rule{Op: backendtest.Delete, Delay: 60 * time.Millisecond})
		s.faults.Add(backendtest.Rule{Op: backendtest.List, Delay: 10 * time.Second})
		sealEach(t, p, 150)
		if records, _ := s.usage("ledger/0"); records > 2*cfg.Retain {
			t.Errorf("the store has %d records, want at most %d", records, 2*cfg.Retain)
		}
	})
}

// TestCloseNeedsNoListing (I15): listings hang or fail. Close seals what was sent, and still notices what the store has lost.
func TestCloseNeedsNoListing(t *testing.T) {
	t.Parallel()
	segmentsApart(t)
	for _, hangs := range []bool{true, false} {
		bubble(t, func(t *testing.T, s *store) {
			in := s.open(hourly(), tallies())
			p := producer(t, in, "p")
			sealEach(t, p, 1)
			s.faults.Add(backendtest.Rule{Op: backendtest.List, Hold: hangs})
			s.lose("segment/")
			send(t, p, event{Key: "b", Add: 1})
			ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
			defer cancel()
			if err := in.Close(ctx); err != nil {
				t.Fatal(err)
			}
			s.crash(in)
			wantTallies(t, "opened again", live(t, s.open(small(), tallies())), map[string]int64{"a": 1, "b": 1})
		})
	}
}
