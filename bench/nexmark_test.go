package bench_test

import (
	"context"
	"errors"
	"runtime/metrics"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/bench/internal/nexmark"
)

// query is a query of Nexmark in both forms.
type query struct {
	name  string
	sheaf func(testing.TB, sheaf.Config, *nexmark.Bids, *nexmark.Results) time.Duration
	loop  func(*nexmark.Bids, *nexmark.Results)
}

func queries() []query {
	offer, add := (*nexmark.Results).Offer, (*nexmark.Results).Add
	return []query{
		{"q5", backfill[[]nexmark.Pane]{nexmark.HotItems, offer}.run, nexmark.LoopHotItems},
		{"q7", backfill[nexmark.Row]{nexmark.HighestBid, offer}.run, nexmark.LoopHighestBid},
		{"q7/loop without a map", backfill[nexmark.Row]{nexmark.HighestBid, offer}.run, nexmark.LoopOneMaximum},
		{"q11", backfill[nexmark.Row]{nexmark.Sessions, add}.run, nexmark.LoopSessions},
	}
}

// BenchmarkNexmark measures the throughput of three Nexmark queries, with string keys and event
// time. Query q5 finds the auction with the most bids in a sliding window, q7 finds the highest bid
// in a tumbling window, and q11 counts the bids in each session of a bidder. Sheaf reads 20 million
// bids from one source at full speed, with a checkpoint to a local directory every second (without
// -full, one million bids and every 100 ms). Its time ends when the last window has reached the
// sink.
//
// The baseline is a plain loop over Go maps in one goroutine, which stores nothing. Both must give
// the same results, and both generate the bids as they run. In q7, both keep the highest price of
// each auction. A loop needs only a single maximum for that query, and the row "q7, loop without a
// map" compares Sheaf with such a loop.
//
//   - M events/s, loop M events/s: millions of bids per second in Sheaf, and in the loop.
//   - MB, loop MB: the peak growth of the heap, garbage included.
//   - x loop: Sheaf's rate divided by the loop's. Higher is better.
func BenchmarkNexmark(b *testing.B) {
	events := scale[uint64](1_000_000, 20_000_000)
	bids := nexmark.NewBids(events, 1)
	for _, q := range queries() {
		bids := bids.For(q.name)
		b.Run(q.name, func(b *testing.B) {
			var ours, loop, ourHeap, loopHeap rates
			inRounds(b, func() {
				var got, want nexmark.Results
				cfg := sheaf.Config{State: backend.Local(b.TempDir()), Epoch: scale(100*time.Millisecond, time.Second)}
				ourHeap = append(ourHeap, peakHeap(func() { ours.add(q.sheaf(b, cfg, bids, &got), events) }))
				loopHeap = append(loopHeap, peakHeap(func() {
					began := time.Now()
					q.loop(bids, &want)
					loop.add(time.Since(began), events)
				}))
				checkResults(b, &got, &want)
			})
			b.ReportMetric(1e3/ours.median(), "M-events/s")
			b.ReportMetric(1e3/loop.median(), "loop-M-events/s")
			b.ReportMetric(loop.over(ours), "x-loop")
			b.ReportMetric(ourHeap.median()/1e6, "MB")
			b.ReportMetric(loopHeap.median()/1e6, "loop-MB")
		})
	}
}

func TestNexmarkAppsAgreeWithTheLoops(t *testing.T) {
	bids := nexmark.NewBids(120_000, 2) // 13 seconds, which is more than a window
	cfg := sheaf.Config{Epoch: 10 * time.Millisecond}
	cfg.State.VnodeCapacity = 16
	for _, q := range queries() {
		bids := bids.For(q.name)
		t.Run(q.name, func(t *testing.T) {
			var got, want nexmark.Results
			q.sheaf(t, cfg, bids, &got)
			q.loop(bids, &want)
			checkResults(t, &got, &want)
		})
	}
}

func checkResults(tb testing.TB, got, want *nexmark.Results) {
	tb.Helper()
	if got, want := got.Digest(), want.Digest(); got != want || want.Rows == 0 {
		tb.Fatalf("the results of Sheaf are %+v, those of the loop %+v", got, want)
	}
}

// backfill is the app of a query, and what its sink does with a row.
type backfill[S any] struct {
	app  func(sheaf.Sink[nexmark.Row]) sheaf.App[string, nexmark.Bid, S]
	take func(*nexmark.Results, nexmark.Row)
}

// run reads all bids, and returns the time from attaching the source until the sink had the last row.
func (f backfill[S]) run(tb testing.TB, cfg sheaf.Config, bids *nexmark.Bids, to *nexmark.Results) time.Duration {
	tb.Helper()
	var last time.Time
	sink := sheaf.SinkFunc[nexmark.Row](func(_ context.Context, m sheaf.Messages[nexmark.Row]) error {
		for _, row := range m.All {
			f.take(to, row.Value)
		}
		last = time.Now()
		return nil
	})
	ctx, cancel := context.WithTimeout(tb.Context(), 2*time.Minute)
	defer cancel()
	in, err := sheaf.Open(ctx, cfg, f.app(sink))
	if err != nil {
		tb.Fatal(err)
	}
	began := time.Now()
	if err := errors.Join(readAll(ctx, in, bids.Source()), in.Close(ctx)); err != nil {
		tb.Fatal(err)
	}
	return last.Sub(began)
}

// peakHeap returns the most bytes by which the heap was larger during a call than before it.
func peakHeap(call func()) float64 {
	sample := []metrics.Sample{{Name: "/memory/classes/heap/objects:bytes"}}
	before := liveHeap()
	return peakOf(func() float64 { metrics.Read(sample); return float64(sample[0].Value.Uint64()) }, call) - before
}
