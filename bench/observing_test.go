package bench_test

import (
	"context"
	"strconv"
	"sync"
	"testing"
	"time"

	sdktrace "go.opentelemetry.io/otel/sdk/trace"
	"go.opentelemetry.io/otel/sdk/trace/tracetest"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/entity"
)

// BenchmarkObserving measures how much entity histories and tracing slow down commands. Three apps
// each have 10,000 small entities (durable actors) on a local disk, with the write-ahead log on.
// The first app keeps a history of each entity's last 50 commands, and these histories are full.
// The second app traces one command in a hundred, through OpenTelemetry's SDK and its batcher to an
// exporter that drops the spans. The third app does neither, and is the baseline.
//
// All three apps stay open, and take turns for 15 rounds. Each turn ends with a checkpoint. In the
// row send, a turn is 500,000 commands from one sender that does not wait for replies. In the row
// ask, it is 400 commands from each of 64 callers, who wait until each command is in the
// write-ahead log.
//
//   - k commands/s: thousands of commands per second in the baseline.
//   - history/neither, traces/neither: the rate with histories, or with tracing, divided by the
//     baseline's. Higher is better, and 1 means no cost.
func BenchmarkObserving(b *testing.B) {
	provider := sdktrace.NewTracerProvider(sdktrace.WithBatcher(tracetest.NewNoopExporter()))
	defer closeInstance(b, provider.Shutdown)
	sampled, span := provider.Tracer("bench").Start(b.Context(), "request")
	defer span.End()
	apps := []*observed{
		openObserved(sampled, b),
		openObserved(sampled, b, entity.History(50, 24*time.Hour)),
		openObserved(sampled, b, entity.Traces(provider)),
	}
	compare := func(measure func(*observed) float64) func(*testing.B) {
		return func(b *testing.B) {
			var plain, history, traces rates
			for round := range 15 {
				var rate [3]float64
				for i := range apps {
					turn := (i + round) % len(apps)
					rate[turn] = measure(apps[turn])
				}
				plain = append(plain, rate[0]/1e3)
				history = append(history, rate[1]/rate[0])
				traces = append(traces, rate[2]/rate[0])
			}
			b.ReportMetric(plain.median(), "k-commands/s")
			b.ReportMetric(history.median(), "history/neither")
			b.ReportMetric(traces.median(), "traces/neither")
			hideTime(b)
		}
	}
	b.Run("send", compare((*observed).send))
	b.Run("ask", compare((*observed).ask))
}

// observed is one of those apps.
type observed struct {
	b       *testing.B
	in      *entity.Instance[Kinds]
	sender  *sheaf.Producer[string, entity.Event]
	sampled context.Context
}

const observedEntities = 10_000

func openObserved(sampled context.Context, b *testing.B, parts ...entity.Part) *observed {
	state := backend.Local(b.TempDir())
	state.Journal = true
	app := entity.NewApp[Kinds]("observed", append(parts, entity.Answers[deposit]())...)
	in, err := sheaf.Open(b.Context(), sheaf.Config{State: state}, app)
	if err != nil {
		b.Fatal(err)
	}
	b.Cleanup(func() { _ = in.Close(context.WithoutCancel(b.Context())) })
	sender, err := in.Producer(b.Context(), "desk")
	if err != nil {
		b.Fatal(err)
	}
	o := &observed{b, in, sender, sampled}
	o.send()
	return o
}

func (o *observed) send() float64 {
	return o.rate(1, 50*observedEntities, func(ctx context.Context, e entity.Event) error {
		_, err := o.sender.Send(ctx, e)
		return err
	})
}

func (o *observed) ask() float64 {
	return o.rate(64, 400, func(ctx context.Context, e entity.Event) error {
		_, err := sheaf.Ask[int64](ctx, o.sender, e)
		return err
	})
}

// rate lets some callers each give a number of commands, and returns the sealed ones of a second.
func (o *observed) rate(callers, each int, give func(context.Context, entity.Event) error) float64 {
	var all sync.WaitGroup
	began, unsampled := time.Now(), o.b.Context()
	for caller := range callers {
		all.Go(func() {
			for n := caller * each; n < (caller+1)*each; n++ {
				ctx := unsampled
				if n%100 == 0 {
					ctx = o.sampled
				}
				if err := give(ctx, entity.Asking(strconv.Itoa(n%observedEntities), deposit{1})); err != nil {
					o.b.Error(err)
					return
				}
			}
		})
	}
	all.Wait()
	if err := o.in.Flush(unsampled); err != nil {
		o.b.Error(err)
	}
	return float64(callers*each) / time.Since(began).Seconds()
}
