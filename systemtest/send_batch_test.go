package systemtest_test

import (
	"context"
	"testing"
)

func ones(keys ...string) (events []event) {
	for _, k := range keys {
		events = append(events, event{Key: k, Add: 1})
	}
	return events
}

// A batch that fails leaves no events behind, so that the program can send all of it again.
func TestBatchIsTakenWholeOrNotAtAll(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T, s *store) {
		in := s.open(small(), tallies())
		p := producer(t, in, "p")
		over, cancel := context.WithCancel(t.Context())
		cancel()
		for _, c := range []struct {
			what   string
			ctx    context.Context
			events []event
			last   uint64 // 0 for an error
		}{
			{"three events", t.Context(), ones("a", "b", "a"), 3},
			{"an event without a key", t.Context(), append(ones("a", "b"), event{Do: badKey}), 0},
			{"a context that has ended", over, ones("a"), 0},
			{"no events", t.Context(), nil, 3},
			{"two events", t.Context(), ones("b", "c"), 5},
		} {
			last, err := p.SendBatch(c.ctx, c.events)
			if last != c.last || (err == nil) != (c.last > 0) {
				t.Errorf("%s: got position %d, %v, want %d", c.what, last, err, c.last)
			}
		}
		flush(t, p)
		wantTallies(t, "all batches", live(t, in), map[string]int64{"a": 2, "b": 2, "c": 1})
	})
}

func TestNumberedBatchCountsEachNumberOnce(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T, s *store) {
		in := s.open(small(), tallies())
		r, err := in.Resumable(t.Context(), "r")
		if err != nil {
			t.Fatal(err)
		}
		events := ones("a", "b", "c", "c", "a", "b", "c")
		for _, first := range []uint64{1, 2, 1, 5} { // events 1 to 3, 2 to 4, 1 to 3 and 5 to 7
			if err := r.SendBatch(t.Context(), first, events[first-1:][:3]); err != nil {
				t.Fatal(err)
			}
		}
		flush(t, r)
		wantTallies(t, "events 1 to 7", live(t, in), map[string]int64{"a": 2, "b": 2, "c": 3})
	})
}
