package bench_test

import (
	"runtime"
	"sync/atomic"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
)

// BenchmarkWakeups measures what a timer (wake-up) costs in a stream app on a local disk. It sends
// one event to each of 100,000 keys (a million with -full). Each event sets a timer, and all timers
// are due at the same time. The baseline is the same program without timers.
//
//   - set ns/key: the time per key to send, apply and commit the events that set the timers.
//   - plain ns/key: the same time in the baseline.
//   - run ns/key: the time from when the first timer fires until the last one fires, per key.
//   - memory B/key, stored B/key: the bytes that a pending timer adds to the live heap and to the
//     checkpoint, compared with the baseline.
func BenchmarkWakeups(b *testing.B) {
	keys := scale(100_000, 1_000_000)
	for b.Loop() {
		plain, with := runWakeups(b, keys, false), runWakeups(b, keys, true)
		perKey := func(d time.Duration) float64 { return float64(d.Nanoseconds()) / float64(keys) }
		b.ReportMetric(perKey(plain.set), "plain-ns/key")
		b.ReportMetric(perKey(with.set), "set-ns/key")
		b.ReportMetric(perKey(with.run), "run-ns/key")
		b.ReportMetric(float64(with.memory-plain.memory)/float64(keys), "memory-B/key")
		b.ReportMetric(float64(with.stored-plain.stored)/float64(keys), "stored-B/key")
	}
	hideTime(b)
}

// wakeups holds the measurements of one program.
type wakeups struct {
	set, run       time.Duration
	memory, stored int64
}

func runWakeups(b *testing.B, keys int, wakes bool) (out wakeups) {
	b.Helper()
	var ran atomic.Int64
	var first, last atomic.Int64
	due := time.Now().Add(scale(2*time.Second, 5*time.Second))
	app := sheaf.App[uint64, uint64, int64]{
		Name:  "wakeups",
		KeyOf: func(k uint64) uint64 { return k },
		Update: func(t *sheaf.Turn, s *int64, _ uint64) error {
			if *s++; wakes {
				t.WakeAt(due)
			}
			return nil
		},
		Wake: func(_ *sheaf.Turn, _ uint64, s *int64) error {
			switch *s++; ran.Add(1) {
			case 1:
				first.Store(time.Now().UnixNano())
			case int64(keys):
				last.Store(time.Now().UnixNano())
			}
			return nil
		},
	}
	must := func(err error) {
		if b.Helper(); err != nil {
			b.Fatal(err)
		}
	}
	in, err := sheaf.Open(b.Context(), sheaf.Config{State: backend.Local(b.TempDir())}, app)
	must(err)
	p, err := in.Producer(b.Context(), "p")
	must(err)
	began, batch := time.Now(), make([]uint64, 0, 4096)
	for k := range uint64(keys) {
		if batch = append(batch, k); len(batch) == cap(batch) || k == uint64(keys)-1 {
			_, err := p.SendBatch(b.Context(), batch)
			must(err)
			batch = batch[:0]
		}
	}
	must(p.Flush(b.Context()))
	out.set, out.stored = time.Since(began), in.Status().Bytes
	runtime.GC()
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	out.memory = int64(m.HeapAlloc)
	for wakes && last.Load() == 0 {
		<-time.After(time.Millisecond)
	}
	out.run = time.Duration(last.Load() - first.Load())
	must(in.Close(b.Context()))
	return out
}
