package relied

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"go.opentelemetry.io/otel/baggage"
	"go.opentelemetry.io/otel/trace"
	"go.opentelemetry.io/otel/trace/noop"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/connect/web"
	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/monitor"
)

func decline(context.Context) error { return entity.Final(errDeclined) }

// A check for fraud counts the failures of an order. The manual gives each turn one line.
func TestHistoryHasOneFailureForEachDeclinedCheckout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		app := newApp(entity.Applies[checkout](), bank(entity.CallLimits{}, decline), entity.History(50, time.Hour))
		in := open(t, inMemory(), app)
		must(t, entity.Tell(t.Context(), in, "17", mark{"open"}))
		for range 2 {
			_ = entity.Tell(t.Context(), in, "17", checkout{})
		}

		lines, err := entity.HistoryOf[Order](t.Context(), in, "17")
		must(t, err)
		failures := 0
		for _, line := range lines {
			if line.Failure != "" {
				failures++
			}
		}
		want(t, "the failures", failures, 2)
	})
}

// The manual asks of a hook only that its name be unique, as an API key is.
func TestAPIKeyThatAHookReturnsIsShownToNoOperator(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		in := open(t, inMemory(), newApp(entity.History(50, time.Hour)))
		byKey := func(r *http.Request, _ *string, _ any) (string, error) { return r.Header.Get("X-Key"), nil }
		h := route("POST /{id}", web.Guard(web.Tell[deposit](in, quietly()), byKey))
		request(t.Context(), h, "POST /ann", `{"Cents": 5}`, "X-Key", "sk_live_17")

		lines, err := entity.HistoryOf[Account](t.Context(), in, "ann")
		must(t, err)
		want(t, "the lines", len(lines), 1)
		want(t, "the history has the key", strings.Contains(fmt.Sprint(lines), "sk_live"), false)
	})
}

func readMonitor(t *testing.T, in *instance, path string) string {
	return request(t.Context(), monitor.Handler(in, monitor.Options{}), "GET "+path, "").Body.String()
}

// statusOfFailingCall returns what a script reads while a call fails with a text.
func statusOfFailingCall(t *testing.T, text string) string {
	fail := func(context.Context) error { return errors.New(text) }
	in := open(t, inMemory(), newApp(entity.Applies[checkout](), bank(entity.CallLimits{}, fail)))
	send(t, in, entity.Telling("17", checkout{}))
	pass(20 * time.Second)
	return readMonitor(t, in, "/status")
}

func TestScriptFindsTheHostAndTheErrorOfAFailingCall(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		status := statusOfFailingCall(t, `Post "https://bank.example/charges": 503 for maintenance`)
		for _, part := range []string{"Order/17", "bank.example", "503 for maintenance"} {
			want(t, "the status has "+part, strings.Contains(status, part), true)
		}
	})
}

func TestScriptFindsTheCustomerInTheURLOfAFailingCall(t *testing.T) {
	opposed(t, "the path of a URL may be a secret, which the monitor shows only with Options.States")
	synctest.Test(t, func(t *testing.T) {
		status := statusOfFailingCall(t, `Post "https://hooks.example/customers/acme": EOF`)
		want(t, "the status names the customer", strings.Contains(status, "customers/acme"), true)
	})
}

// quote asks for a price, which has no effect, and gives up after a second.
type quote struct{}

func (quote) Apply(t *entity.Turn, _ *Order) error {
	_, err := entity.CallStep(t, charge{}).Within(time.Second).Wait()
	return err
}

// The rules of deploy/alerts.yml call a person for each kind of warning but advice.
func TestReadThatMeetsItsDeadlineRaisesNoAlert(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		slow := func(ctx context.Context) error { return work(ctx, 5*time.Second) }
		in := open(t, inMemory(), newApp(entity.Applies[quote](), bank(entity.CallLimits{}, slow)))
		want(t, "it times out", errors.Is(entity.Tell(t.Context(), in, "17", quote{}), entity.ErrTimeout), true)
		pass(time.Minute)
		for _, p := range in.Status().Problems {
			want(t, fmt.Sprint("the kind of ", p.Err), fmt.Sprint(p.Kind), "advice")
		}
	})
}

// The text of this warning has changed, but an alert goes by its kind.
func TestAlertFindsAQueueBehindAHolderByItsKind(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		slow := func(ctx context.Context) error { return work(ctx, time.Hour) }
		in := open(t, inMemory(), newApp(entity.Applies[checkout](), bank(entity.CallLimits{Timeout: time.Hour}, slow)))
		send(t, in, entity.Telling("17", checkout{}), entity.Telling("17", mark{"shipped"}))
		pass(90 * time.Second)
		metrics := readMonitor(t, in, "/metrics")
		want(t, "the alert fires", strings.Contains(metrics, `sheaf_problems{kind="command"} 1`), true)
	})
}

// A script finalizes if the level is below the supported one. It must leave a new store alone, and find
// one that the setting holds back.
func TestScriptComparesTheLevelWithTheSupportedOne(t *testing.T) {
	for held, isBehind := range map[int]bool{0: false, 8: true} {
		bubble(t, fmt.Sprint("level=", held), func(t *testing.T) {
			cfg := onDisk(t.TempDir())
			cfg.State.Level = held
			metrics := readMonitor(t, open(t, cfg, newApp()), "/metrics")
			level := gauge(t, metrics, "sheaf_level")
			want(t, "it is behind", level < gauge(t, metrics, "sheaf_level_supported"), isBehind)
		})
	}
}

func TestSettingHoldsTheStoreAtTheLevelOfTheRelease(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cfg := onDisk(t.TempDir())
		cfg.State.Level = 9
		for cents := 1; cents <= 2; cents++ {
			in := open(t, cfg, newApp())
			must(t, entity.Tell(t.Context(), in, "ann", deposit{1}))
			want(t, "the cents", balance(t, in, "ann"), cents)
			want(t, "the level", gauge(t, readMonitor(t, in, "/metrics"), "sheaf_level"), 9)
			want(t, "the warnings", len(in.Status().Problems), 0)
			must(t, in.Close(t.Context()))
		}
	})
}

func gauge(t *testing.T, metrics, name string) (value int) {
	t.Helper()
	_, rest, _ := strings.Cut(metrics, "\n"+name+" ")
	_, err := fmt.Sscan(rest, &value)
	must(t, err)
	return value
}

type fanOut struct{ Calls int }

func (c fanOut) Apply(t *entity.Turn, _ *Order) error {
	for range c.Calls {
		entity.Call(t, charge{})
	}
	return nil
}

// callsWithBaggage returns how many calls of one turn get a baggage of some size, and the tracestate.
func callsWithBaggage(t *testing.T, calls, size int) int {
	claims := strings.Repeat("c", size)
	state, err := trace.ParseTraceState("a=" + strings.Repeat("s", 250) + ",b=" + strings.Repeat("s", 250))
	must(t, err)
	var whole atomic.Int64
	count := func(ctx context.Context) error {
		hasState := trace.SpanContextFromContext(ctx).TraceState().String() == state.String()
		if hasState && baggage.FromContext(ctx).Member("claims").Value() == claims {
			whole.Add(1)
		}
		return nil
	}
	app := newApp(entity.Applies[fanOut](), bank(entity.CallLimits{}, count), entity.Traces(noop.NewTracerProvider()))
	in := open(t, inMemory(), app)

	bag, err := baggage.Parse("tenant=acme,claims=" + claims)
	must(t, err)
	span := trace.NewSpanContext(trace.SpanContextConfig{
		TraceID: trace.TraceID{1}, SpanID: trace.SpanID{1}, TraceFlags: trace.FlagsSampled, TraceState: state,
	})
	ctx := baggage.ContextWithBaggage(trace.ContextWithSpanContext(t.Context(), span), bag)
	must(t, entity.Tell(ctx, in, "17", fanOut{calls}))
	pass(10 * time.Second)
	return int(whole.Load())
}

func TestEachCallGetsTheBaggage(t *testing.T) {
	bubble(t, "many calls", func(t *testing.T) { want(t, "the calls", callsWithBaggage(t, 600, 400), 600) })
	bubble(t, "a large one", func(t *testing.T) { want(t, "the calls", callsWithBaggage(t, 50, 4000), 50) })
}

func TestEachOfManyCallsGetsALargeBaggage(t *testing.T) {
	opposed(t, "a client must not multiply its headers in the store")
	synctest.Test(t, func(t *testing.T) { want(t, "the calls", callsWithBaggage(t, 100, 4000), 100) })
}

// scanAll returns the states that a report or an export sees.
func scanAll(t *testing.T, in *instance) (all []sheaf.Imported[string, entity.State[kinds]]) {
	t.Helper()
	scan := in.Scan(t.Context())
	for key, state := range scan.All() {
		all = append(all, sheaf.Imported[string, entity.State[kinds]]{Key: key, State: state})
	}
	must(t, scan.Err())
	return all
}
