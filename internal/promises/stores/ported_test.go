//go:build slow

package stores_test

import (
	"context"
	"testing"

	"github.com/sheaf-go/sheaf"
)

// TestPortedProgramRuns shows a program of commit 9f817fb, ported to the released API. It is in this
// package to share the compiled app type.
//
// At that commit, App had the type of its result as a fourth type parameter, and Open took the sinks.
// Now a result is a named output. These are all changes:
//
//   - App, Instance, Client and bridge.Bridge have [K, E, S] instead of [K, E, S, R].
//   - App.Fold and App.Merge are arguments of NewResult. The result must not depend on the order or
//     the grouping of the keys.
//   - The sinks of Open, and Instance.Results, became Result.To. For several sinks, write one that
//     calls the others.
//   - App.ResultCodec and Result.Encoded are gone. A sink that needs bytes encodes the value itself,
//     for example with sheaf.CBOR.
//   - In a sink, r.Value, r.Epoch and r.Cuts became m.All[0].Value, m.Last().Epoch and m.Cuts.
//   - A Source also has Log() string, the name of its log.
//   - Reader.Read has a third argument, positions, which a log without gaps need not fill.
//   - Event became TimelineEntry.
//   - For Instance.Bucket, call backend.OpenURL and Store.Objects.
//   - For merger.NewObjectSink, write a sink that calls backend.CreateOnce.
//   - Instead of bridge.Taken, the actor responds with m.Last().
//   - Without DeadLetter, rejected events are not logged: Flush and Close return a RejectedError.
func TestPortedProgramRuns(t *testing.T) {
	ctx := t.Context()
	var total int64
	sink := sheaf.SinkFunc[int64](func(_ context.Context, m sheaf.Messages[int64]) error { total = m.All[0].Value; return nil })
	fold := func(sum *int64, _ string, a *account) { *sum += a.Cents }
	merge := func(sum *int64, part int64) { *sum += part }
	in, err := sheaf.Open(ctx, sheaf.Config{}, sheaf.App[string, payment, account]{
		Name:    "accounts",
		KeyOf:   func(p payment) string { return p.Account },
		Update:  func(_ *sheaf.Turn, a *account, p payment) error { a.Cents += p.Cents; return nil },
		Outputs: []sheaf.Outlet{sheaf.NewResult("total", fold, merge).To(sink)},
	})
	must(t, err)
	till, err := in.Producer(ctx, "till")
	must(t, err)
	_, err = till.SendBatch(ctx, round(0))
	must(t, err)
	must(t, in.Close(ctx))
	if want := modelAfter(0).totals[0]; total != want {
		t.Errorf("total: got %d, want %d", total, want)
	}
}
