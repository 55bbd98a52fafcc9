package main

import (
	"context"
	"crypto/rand"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/internal/engine/storehook"
	"github.com/sheaf-go/sheaf/internal/record/layout"
	"github.com/sheaf-go/sheaf/internal/testkit/drill"
	"github.com/sheaf-go/sheaf/window"
)

// streamApp returns the second app of a member, which has a store and a cluster of its own. It sums
// the numbers of the log in windows of event time.
func streamApp() sheaf.App[int64, int64, window.Open[int64]] {
	sums := sheaf.NewOutput[int64](drill.Sums)
	windows := window.Aggregate[int64, int64, int64]{
		Windows: window.Tumbling(drill.WindowSize * time.Millisecond),
		Add:     func(sum *int64, i int64) { *sum += i },
		Close:   func(t *sheaf.Turn, _ int64, _ window.Span, sum int64) { sums.Emit(t, sum) },
	}
	origin := time.Date(2000, time.January, 1, 0, 0, 0, 0, time.UTC)
	app := sheaf.App[int64, int64, window.Open[int64]]{
		Name:    "stream",
		KeyOf:   func(i int64) int64 { return i % drill.StreamKeys },
		TimeOf:  func(i int64) time.Time { return origin.Add(time.Duration(i) * time.Millisecond) },
		Update:  windows.Update,
		Wake:    windows.Wake,
		Outputs: []sheaf.Outlet{sums.To(sheaf.SinkFunc[int64](write))},
	}
	if *ballast {
		addBallast(&app)
	}
	return app
}

// streamContext lets a stream with ballast take its folder for a bucket.
func streamContext(ctx context.Context) context.Context {
	if !*ballast {
		return ctx
	}
	return storehook.WithRoom(ctx, layout.MaxCarriedLarge)
}

// addBallast lets each event emit random bytes, which no sink keeps.
func addBallast(app *sheaf.App[int64, int64, window.Open[int64]]) {
	out := sheaf.NewOutput[[]byte]("ballast")
	drop := func(context.Context, sheaf.Messages[[]byte]) error { return nil }
	app.Outputs = append(app.Outputs, out.To(sheaf.SinkFunc[[]byte](drop)))

	update := app.Update
	app.Update = func(t *sheaf.Turn, open *window.Open[int64], i int64) error {
		noise := make([]byte, drill.Ballast)
		must(rand.Read(noise))
		out.Emit(t, noise)
		return update(t, open, i)
	}
}
