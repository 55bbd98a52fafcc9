package bench_test

import (
	"strconv"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/bench/internal/generated"
	"github.com/sheaf-go/sheaf/window"
)

// BenchmarkOneKey checks that event-time operators stay fast on a hot key. It reads a backlog of
// 100,000 events for a single key, one for each second of event time, so that very many windows,
// buffered events or timers are pending for that key at once. The baseline spreads as many events
// over 40 keys. The store is in memory.
//
// Each row is an operator of package window: tumbling windows of one second, a join of events
// within one second, a named timer for each event, or applying events in event-time order.
//
//   - ns/event: the time per event with a single key.
//   - x spread: that time, divided by the baseline. Lower is better. If the work grows linearly
//     with what is pending for a key, the ratio is between 1 and about the number of cores, since
//     one key uses only one core. If the work grows quadratically, the ratio is near 40.
func BenchmarkOneKey(b *testing.B) {
	const events = 100_000
	for _, part := range timeParts() {
		b.Run(part.Name, func(b *testing.B) {
			var one, spread rates
			for b.Loop() {
				for range rounds() {
					spread.add(readBacklog(b, part, 40, events), events)
					one.add(readBacklog(b, part, 1, events), events)
				}
			}
			b.ReportMetric(one.median(), "ns/event")
			b.ReportMetric(one.over(spread), "x-spread")
			hideTime(b)
		})
	}
}

type reading struct{ Key, Second int }

// timeState has a field for each part of package window.
type timeState struct {
	Open    window.Open[int]
	Sides   window.Sides[int, int]
	Timers  window.Timers
	Ordered window.Ordered[reading, int]
}

type timeApp = sheaf.App[int, reading, timeState]

func timeParts() []timeApp {
	count := window.Aggregate[int, reading, int]{
		Windows: window.Tumbling(time.Second), Add: func(n *int, _ reading) { *n++ }, Close: func(*sheaf.Turn, int, window.Span, int) {},
	}
	join := window.Join[int, int, int]{Within: time.Second, Match: func(*sheaf.Turn, int, int, int) {}}
	ordered := window.InOrder[int, reading, int]{Apply: func(_ *sheaf.Turn, n *int, _ reading) error { *n++; return nil }}
	return []timeApp{{
		Name:   "windows",
		Update: func(t *sheaf.Turn, s *timeState, r reading) error { return count.Update(t, &s.Open, r) },
		Wake:   func(t *sheaf.Turn, key int, s *timeState) error { return count.Wake(t, key, &s.Open) },
	}, {
		Name: "join",
		Update: func(t *sheaf.Turn, s *timeState, r reading) error {
			if r.Second%2 == 0 {
				return join.Left(t, &s.Sides, 0)
			}
			return join.Right(t, &s.Sides, 0)
		},
		Wake: func(t *sheaf.Turn, key int, s *timeState) error { return join.Wake(t, key, &s.Sides) },
	}, {
		Name: "timers",
		Update: func(t *sheaf.Turn, s *timeState, r reading) error {
			s.Timers.Set(t, strconv.Itoa(r.Second), t.Now().Add(30*24*time.Hour))
			return nil
		},
		Wake: func(t *sheaf.Turn, _ int, s *timeState) error {
			s.Timers.Due(t)(func(string) bool { return true })
			return nil
		},
	}, {
		Name:   "ordered",
		Update: func(t *sheaf.Turn, s *timeState, r reading) error { return ordered.Update(t, &s.Ordered, r) },
		Wake:   func(t *sheaf.Turn, key int, s *timeState) error { return ordered.Wake(t, key, &s.Ordered) },
	}}
}

// readBacklog returns the time until all events are read and their wake-ups have run.
func readBacklog(b *testing.B, app timeApp, keys int, events uint64) time.Duration {
	b.Helper()
	app.KeyOf = func(r reading) int { return r.Key }
	app.TimeOf = func(r reading) time.Time { return time.Unix(1_700_000_000+int64(r.Second), 0) }
	in, err := sheaf.Open(b.Context(), sheaf.Config{Epoch: 50 * time.Millisecond}, app)
	if err != nil {
		b.Fatal(err)
	}
	began := time.Now()
	err = readAll(b.Context(), in, generated.Source[reading]{Events: events, Fill: func(at uint64, into []reading) {
		for i := range into {
			into[i] = reading{Key: (int(at) + i) % keys, Second: (int(at) + i) / keys}
		}
	}})
	if err == nil {
		err = in.Close(b.Context())
	}
	if err != nil {
		b.Fatal(err)
	}
	return time.Since(began)
}
