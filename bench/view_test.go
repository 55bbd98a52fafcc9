package bench_test

import (
	"fmt"
	"math/rand/v2"
	"sync"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/view"
)

// BenchmarkView measures lookups in a view, and how much a view reads to stay current. A view is a
// read-only copy of an app's committed states in memory, which follows the app's store. Here the
// store is on a local disk, and the rows give the number of keys. The benchmark first looks up
// random keys. Then the app commits 300 checkpoints with 100 changes each, and the view is synced
// after each checkpoint.
//
//   - lookup ns: the time of one lookup.
//   - lookup/map: that time, divided by the time of a lookup in a Go map in the same round. Lower
//     is better.
//   - two cores/one: the lookups per second of two goroutines, divided by those of one. Higher is
//     better, and 2 is perfect scaling.
//   - read/written: the bytes that the view reads during the 300 checkpoints, divided by the bytes
//     that the app writes. Lower is better.
func BenchmarkView(b *testing.B) {
	for _, n := range []int{1000, 1_000_000} {
		b.Run(fmt.Sprint("keys=", n), func(b *testing.B) {
			ctx, state, keys, plain := b.Context(), backend.Local(b.TempDir()), make([]string, n), map[string]Kinds{}
			in, err := sheaf.Open(ctx, sheaf.Config{State: state}, byHand())
			check(b, err)
			defer closeInstance(b, in.Close)
			p, err := in.Producer(ctx, "desk")
			check(b, err)
			change := func(i int) { _, err := p.Send(ctx, eitherOf(fmt.Sprint(i), 0)); check(b, err) }
			for i := range keys {
				keys[i] = fmt.Sprint("Account/", i)
				plain[fmt.Sprint("Account/", i)] = Kinds{Account: &Account{1}}
				change(i)
			}
			check(b, p.Flush(ctx))
			v, err := view.Open(ctx, state, view.Config[string, Kinds]{Every: time.Hour})
			check(b, err)
			defer v.Close()
			var times, ratios, gains rates
			inRounds(b, func() {
				alone, both := timeOfLookups(b, keys, 1, v.Get), timeOfLookups(b, keys, 2, v.Get)
				inMap := timeOfLookups(b, keys, 1, func(k string) (s Kinds, found bool) { s, found = plain[k]; return s, found })
				times, ratios, gains = append(times, alone), append(ratios, alone/inMap), append(gains, 2*alone/both)
			})
			b.ReportMetric(times.median(), "lookup-ns")
			b.ReportMetric(ratios.median(), "lookup/map")
			b.ReportMetric(gains.median(), "two-cores/one")
			read, written := v.Status().Requests.Gets.Bytes, in.Status().Requests.Creates.Bytes
			for range 300 {
				for range 100 {
					change(rand.IntN(n))
				}
				check(b, p.Flush(ctx))
				check(b, v.Sync(ctx))
			}
			b.ReportMetric(float64(v.Status().Requests.Gets.Bytes-read)/float64(in.Status().Requests.Creates.Bytes-written), "read/written")
		})
	}
}

// timeOfLookups returns the time of a lookup in nanoseconds, while some goroutines make them.
func timeOfLookups(b *testing.B, keys []string, goroutines int, get func(string) (Kinds, bool)) float64 {
	const lookups = 2_000_000
	var all sync.WaitGroup
	began := time.Now()
	for g := range uint64(goroutines) {
		all.Go(func() {
			for i := range uint64(lookups) {
				if _, found := get(keys[(i+g*lookups)*0x9E3779B97F4A7C15>>32*uint64(len(keys))>>32]); !found {
					b.Error("a key is missing")
					return
				}
			}
		})
	}
	all.Wait()
	return float64(time.Since(began)) / lookups
}

func check(b *testing.B, err error) {
	if err != nil {
		b.Helper()
		b.Fatal(err)
	}
}
