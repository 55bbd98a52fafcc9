//go:build slow

package observing_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"go.opentelemetry.io/otel"
	"go.opentelemetry.io/otel/propagation"
	sdktrace "go.opentelemetry.io/otel/sdk/trace"
	"go.opentelemetry.io/otel/sdk/trace/tracetest"
	"go.opentelemetry.io/otel/trace"
	"go.opentelemetry.io/otel/trace/noop"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/entity"
)

type recorder struct {
	spans    *tracetest.SpanRecorder
	provider trace.TracerProvider
}

func newRecorder() recorder {
	spans := tracetest.NewSpanRecorder()
	return recorder{spans, sdktrace.NewTracerProvider(sdktrace.WithSpanProcessor(spans))}
}

func (r recorder) part() entity.Part { return entity.Traces(r.provider) }

func (r recorder) request(t *testing.T) (_ context.Context, traceID string) {
	ctx, span := r.provider.Tracer("test").Start(t.Context(), "request")
	span.End()
	return ctx, span.SpanContext().TraceID().String()
}

// want compares the spans of entities: each after its parent or its link, and with its error.
func (r recorder) want(t *testing.T, want ...string) {
	t.Helper()
	names := map[trace.SpanID]string{}
	var got []string
	for _, s := range r.spans.Ended() {
		names[s.SpanContext().SpanID()] = s.Name()
		before := names[s.Parent().SpanID()]
		for _, link := range s.Links() {
			before += "linked to " + names[link.SpanContext.SpanID()]
		}
		if s.Name() != "request" {
			got = append(got, strings.TrimSpace(fmt.Sprint(before, " > ", s.Name(), " ", s.Status().Description)))
		}
	}
	if !slices.Equal(got, want) {
		t.Errorf("got the spans %q, want %q", got, want)
	}
}

func TestTraceReachesEachTryThroughARestart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, cfg := newRecorder(), onDisk(t)
		in := open(t, cfg, r.part(), entity.History(9, time.Hour))
		ctx, traceID := r.request(t)
		must(0, entity.Tell(ctx, in, "17", place{"tea"}))
		must(0, entity.Tell(t.Context(), in, "untraced", place{"tea"}))
		<-time.After(time.Second)
		must(0, in.Close(ctx))

		in = open(t, cfg, r.part())
		ofCall := awaitEnd(t, in, "17").CallTrace
		ofLine := must(entity.HistoryOf[Order](ctx, in, "17"))[1].TraceID
		if ofCall != traceID || ofLine != traceID {
			t.Errorf("the call has trace %s, and the history %s; want %s", ofCall, ofLine, traceID)
		}
		r.want(t, "request > Order.place", "Order.place > Stock.reserve", "Stock.reserve > Order.reserved",
			"Order.reserved > Order.charge 503 \uFFFD", "Order.reserved > Order.charge", "Order.reserved > Order.charge done")
	})
}

func TestRefusalContinuesATraceAndATimerBeginsOne(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRecorder()
		in := open(t, sheaf.Config{}, r.part())
		ctx, _ := r.request(t)
		sender := must(in.Producer(ctx, "desk"))
		must(sender.Send(ctx, entity.Telling("17", place{"gold"})))
		awaitEnd(t, in, "17")
		must(sender.SendBatch(ctx, []entity.Event{entity.Telling("17", remind{After: time.Second})}))
		<-time.After(time.Minute)
		r.want(t, "request > Order.place", "Order.place > Stock.reserve sold out", "Order.place > Stock.reserve refused",
			"request > Order.remind", "linked to Order.remind > Order.remind")
	})
}

type remindOften struct{ Every time.Duration }

func (c remindOften) Apply(t *entity.Turn, _ *Order) error {
	return entity.Repeat(t, "reminder", entity.Schedule{Every: c.Every}, remind{})
}

func TestEachRunOfAScheduleBeginsATraceUntilItIsChanged(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRecorder()
		in := open(t, sheaf.Config{}, r.part(), entity.Applies[remindOften]())
		ctx, _ := r.request(t)
		must(0, entity.Tell(ctx, in, "17", remindOften{time.Minute}))
		<-time.After(150 * time.Second)
		must(0, entity.Tell(ctx, in, "17", remindOften{2 * time.Minute}))
		<-time.After(5 * time.Minute)

		set, run := "request > Order.remindOften", "linked to Order.remindOften > Order.remind"
		r.want(t, set, run, run, set)
	})
}

func TestRequestCountsOnceWhateverItsTraces(t *testing.T) {
	r := newRecorder()
	in := open(t, sheaf.Config{}, r.part())
	first, _ := r.request(t)
	second, _ := r.request(t)
	for _, ctx := range []context.Context{first, second, t.Context()} {
		must(0, entity.TellOnce(ctx, in, sheaf.Once{ID: "1"}, "17", remind{}))
	}
	r.want(t, "request > Order.remind")
}

func TestDecisionNotToSampleReachesCallsButNoTimer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, cfg := newRecorder(), onDisk(t)
		in := open(t, cfg, r.part(), entity.History(9, time.Hour))
		unsampled := trace.NewSpanContext(trace.SpanContextConfig{TraceID: trace.TraceID{1}, SpanID: trace.SpanID{1}})
		ctx := trace.ContextWithSpanContext(t.Context(), unsampled)
		must(0, entity.Tell(ctx, in, "17", place{"tea"}))
		must(0, entity.Tell(ctx, in, "17", remind{After: time.Second}))
		must(0, in.Close(ctx))

		in = open(t, cfg, r.part())
		ofCall := awaitEnd(t, in, "17").CallTrace
		ofLine := must(entity.HistoryOf[Order](ctx, in, "17"))[0].TraceID
		if ofCall != unsampled.TraceID().String() || ofLine != "" {
			t.Errorf("the call has trace %s, and the history %q", ofCall, ofLine)
		}
		r.want(t, "> Order.remind")
	})
}

func TestRequestsToTheStoreBeginNoTrace(t *testing.T) {
	defer otel.SetTracerProvider(noop.NewTracerProvider())
	usual := sdktrace.ParentBased(sdktrace.AlwaysSample())
	for _, sampler := range []sdktrace.Sampler{usual, sdktrace.TraceIDRatioBased(0.99)} {
		spans := tracetest.NewSpanRecorder()
		otel.SetTracerProvider(sdktrace.NewTracerProvider(sdktrace.WithSpanProcessor(spans), sdktrace.WithSampler(sampler)))
		in := open(t, onDisk(t))
		must(0, entity.Tell(t.Context(), in, "17", remind{}))
		must(0, in.Close(t.Context()))
		if n := len(spans.Ended()); n > 0 {
			t.Errorf("%s: %d spans, the first is %s", sampler.Description(), n, spans.Ended()[0].Name())
		}
	}
}

func TestRequestsToTheStoreShareNoTrace(t *testing.T) {
	defer otel.SetTracerProvider(noop.NewTracerProvider())
	spans := tracetest.NewSpanRecorder()
	always := sdktrace.WithSampler(sdktrace.AlwaysSample())
	otel.SetTracerProvider(sdktrace.NewTracerProvider(sdktrace.WithSpanProcessor(spans), always))
	in := open(t, onDisk(t))
	must(0, entity.Tell(t.Context(), in, "17", remind{}))
	must(0, in.Close(t.Context()))
	traces := map[trace.TraceID]bool{}
	for _, s := range spans.Ended() {
		traces[s.SpanContext().TraceID()] = true
	}
	if n := len(spans.Ended()); n < 5 || len(traces) < n/2 {
		t.Errorf("%d spans have %d traces, want one trace for each request", n, len(traces))
	}
}

// peek makes a call, whose result is the W3C context that its function would pass on.
type peek struct{}

func (peek) Apply(t *entity.Turn, _ *Order) error {
	entity.Call(t, headers{})
	return nil
}

type headers struct{}

func (headers) Done(_ *entity.Turn, o *Order, passed string, _ error) {
	o.Ended = true
	o.CallTrace = passed
}

func TestCallGetsTheWholeContextOfItsRequest(t *testing.T) {
	w3c := propagation.NewCompositeTextMapPropagator(propagation.TraceContext{}, propagation.Baggage{})
	const id = "00-0af7651916cd43dd8448eb211c80319c-"
	for _, flags := range []string{"00", "01", "02", "03"} {
		for _, restarts := range []bool{false, true} {
			synctest.Test(t, func(t *testing.T) {
				passOn := func(ctx context.Context, _ string, _ headers) (string, error) {
					if restarts && entity.Try(ctx) == 1 {
						return "", entity.RetryAfter(errors.New("down"), time.Minute)
					}
					out := propagation.MapCarrier{}
					w3c.Inject(ctx, out)
					parent := out["traceparent"]
					return fmt.Sprintln(parent[:len(id)], parent[len(parent)-2:], out["tracestate"], out["baggage"]), nil
				}
				cfg := onDisk(t)
				parts := []entity.Part{newRecorder().part(), entity.Applies[peek](), entity.Calls(passOn, entity.CallLimits{})}
				in := open(t, cfg, parts...)
				ctx := w3c.Extract(t.Context(), propagation.MapCarrier{
					"traceparent": id + "b7ad6b7169203331-" + flags, "tracestate": "ot=th:8,acme=1", "baggage": "plan=gold",
				})
				must(0, entity.Tell(ctx, in, "17", peek{}))
				if restarts {
					<-time.After(time.Second)
					must(0, in.Close(ctx))
					in = open(t, cfg, parts...)
				}
				want := fmt.Sprintln(id, flags, "ot=th:8,acme=1", "plan=gold")
				if got := awaitEnd(t, in, "17").CallTrace; got != want {
					t.Errorf("restart %v: the call passes on %q, want %q", restarts, got, want)
				}
			})
		}
	}
}
