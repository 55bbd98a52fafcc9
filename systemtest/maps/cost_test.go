//go:build slow

package maps_test

import (
	"context"
	"fmt"
	"iter"
	"slices"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/entity"
)

// BenchmarkChange reports the median times from a command for one row until its reply, and until a follower
// has the change. The first is the limit of the second. Its ns/op are mostly a pause, which lets the feed rest.
func BenchmarkChange(b *testing.B) {
	for _, size := range []int{2000, 20_000, 200_000} {
		b.Run(fmt.Sprint(size), func(b *testing.B) {
			ctx := b.Context()
			in, err := sheaf.Open(ctx, sheaf.Config{State: backend.Disk(b.TempDir())}, newApp())
			must(b, err)
			defer func() { must(b, in.Close(context.WithoutCancel(ctx))) }()
			for part := range slices.Chunk(upTo(size), 2000) {
				_, err := entity.Ask(ctx, in, "matinee", reseat{Set: part, Text: 20})
				must(b, err)
			}

			began := time.Now()
			next, stop := iter.Pull2(entity.FollowMap(ctx, in, seats, "matinee"))
			defer stop()
			wantRows := func(n int) {
				if change, err, _ := next(); err != nil || len(change.Set) != n {
					b.Fatalf("got %d rows and %v, want %d", len(change.Set), err, n)
				}
			}
			wantRows(size)
			whole := time.Since(began)

			var replied, followed []time.Duration
			for n := 0; b.Loop(); n++ {
				<-time.After(45 * time.Millisecond)
				began := time.Now()
				_, err := entity.Ask(ctx, in, "matinee", reseat{Set: []int{n * 7919 % size}, Text: 20})
				must(b, err)
				replied = append(replied, time.Since(began))
				wantRows(1)
				followed = append(followed, time.Since(began))
			}
			b.ReportMetric(medianOf(replied), "µs-to-reply")
			b.ReportMetric(medianOf(followed), "µs-to-follower")
			b.ReportMetric(whole.Seconds()*1000, "ms-for-all-rows")
		})
	}
}

func medianOf(all []time.Duration) (microseconds float64) {
	slices.Sort(all)
	return float64(all[len(all)/2].Microseconds())
}
