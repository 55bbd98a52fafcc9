//go:build slow

package systemtest_test

import (
	"context"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend/backendtest"
	"github.com/sheaf-go/sheaf/internal/testkit/slowtest"
)

// An idle instance writes nothing: after the last epoch and one more record it sends no requests to the store, for all
// kinds of sources.
func TestIdleInstanceAsksNothingOfTheStore(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T, s *store) {
		in := s.open(small(), tallies(&inbox{}))
		attach(t, in, "s", &script{events: repeated(1000), live: true})
		p, r := producer(t, in, "p"), resumable(t, in, "r")
		send(t, p, event{Key: "a", Add: 1})
		push(t, r, 1, 10)
		flush(t, in)
		quiet(10 * small().Epoch) // time for the last record and the collection
		if !passed(in) {
			t.Errorf("after the last epoch: got %+v, want that the sink has it", in.Status())
		}
		requests := len(s.faults.Journal())
		quiet(patience)
		if idle := s.faults.Journal()[requests:]; len(idle) > 0 {
			t.Errorf("got %d requests in %v of silence, want none: %+v", len(idle), patience, idle)
		}
	})
}

func TestFreshInstanceSealsNothing(t *testing.T) {
	t.Parallel()
	segmentsApart(t)
	bubble(t, func(t *testing.T, s *store) {
		in := s.open(small(), tallies(&inbox{}))
		flush(t, in)
		quiet(patience)
		closeAll(t, in)
		for _, e := range s.faults.Journal() {
			if e.Op == backendtest.Create && e.Key[:7] == "segment" {
				t.Errorf("got the segment %s, want none: nothing was sent", e.Key)
			}
		}
	})
}

// No epoch is opened if nothing has changed since the last one.
func TestEveryEpochHoldsAChange(t *testing.T) {
	slowtest.Bulky(t)
	t.Parallel()
	bubble(t, func(t *testing.T, s *store) {
		sink := &inbox{}
		slow := sheaf.SinkFunc[total](func(context.Context, sheaf.Messages[total]) error {
			quiet(time.Millisecond)
			return nil
		})
		in := s.open(small(), tallies(slow, sink))
		p := producer(t, in, "p")
		for i := range 200 {
			send(t, p, event{Key: "a", Add: 1})
			quiet(time.Duration(i%40) * 100 * time.Microsecond)
			flush(t, p)
		}
		closeAll(t, in)
		var last int64
		for _, r := range sink.results() {
			if r.Value.Sum == last {
				t.Errorf("epoch %d holds no change: %+v", r.Epoch, r)
			}
			last = r.Value.Sum
		}
	})
}
