//go:build slow

package sheaftest_test

import (
	"context"
	"math/rand/v2"
	"testing"

	"google.golang.org/protobuf/types/known/durationpb"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/sheaftest"
)

// Events, states, messages and results are messages of protobuf. Many of them are empty, and have no bytes.
func TestAppOfProtobufMessages(t *testing.T) {
	type number = wrapperspb.Int64Value
	out := sheaf.NewOutput[*number]("seconds")
	merge := func(into **number, from *number) { *into = wrapperspb.Int64((*into).GetValue() + from.GetValue()) }
	total := sheaf.NewResult("total", func(r **number, _ int32, s *number) { merge(r, s) }, func(into **number, from *number) {
		if from != nil {
			merge(into, from)
		}
	})
	sink := sheaf.SinkFunc[*number](func(context.Context, sheaf.Messages[*number]) error { return nil })
	app := sheaf.App[int32, *durationpb.Duration, number]{
		Name: "sums", KeyOf: (*durationpb.Duration).GetNanos, Outputs: []sheaf.Outlet{out.To(sink), total.To(sink)},
		Update: func(t *sheaf.Turn, sum *number, d *durationpb.Duration) error {
			sum.Value += d.GetSeconds()
			out.Emit(t, wrapperspb.Int64(d.GetSeconds()))
			return nil
		},
	}
	draw := func(r *rand.Rand) *durationpb.Duration {
		return &durationpb.Duration{Seconds: r.Int64N(2), Nanos: r.Int32N(20)}
	}
	sheaftest.Laws(t, app, draw, sheaftest.Runs(10))
	events, r := make([]*durationpb.Duration, 60), rand.New(rand.NewPCG(1, 1))
	for i := range events {
		events[i] = draw(r)
	}
	sheaftest.Simulate(t, app, events, sheaftest.Members(2), sheaftest.Runs(2))
}
