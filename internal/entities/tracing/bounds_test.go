package tracing_test

import (
	"context"
	"fmt"
	"net/http"
	"strings"
	"testing"

	"go.opentelemetry.io/otel/propagation"

	"github.com/sheaf-go/sheaf/internal/entities/tracing"
)

func parentWith(tracestate, baggage string) tracing.Parent {
	headers := http.Header{
		"Traceparent": {"00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01"},
		"Tracestate":  {tracestate}, "Baggage": {baggage},
	}
	w3c := propagation.NewCompositeTextMapPropagator(propagation.TraceContext{}, propagation.Baggage{})
	return tracing.ParentIn(w3c.Extract(context.Background(), propagation.HeaderCarrier(headers)))
}

func TestTracestateLosesLargeEntriesAndThenTheLast(t *testing.T) {
	large := "large=" + strings.Repeat("v", 200)
	var small []string
	for i := range 6 {
		small = append(small, fmt.Sprint("k", i, "=", strings.Repeat("v", 97)))
	}
	for given, want := range map[string]string{
		large + ",a=1":                         large + ",a=1",
		large + "," + strings.Join(small, ","): strings.Join(small[:5], ","),
	} {
		if got := parentWith(given, "").Span().TraceState().String(); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}

func TestTurnCopiesOnlyASmallBaggageWithoutLimit(t *testing.T) {
	for baggage, most := range map[string]int{"plan=gold": 100_000, "plan=gold,a=" + strings.Repeat("x", 4000): 400_000} {
		parent, size := parentWith("a=1", baggage), 0
		var copies tracing.Copies
		for i := range 1000 {
			p := copies.Next(parent)
			if i < 50 && p != parent || !strings.Contains(string(p), "plan=gold") || !p.Span().Equal(parent.Span()) {
				t.Fatalf("copy %d is %q", i, p)
			}
			size += len(p)
		}
		if size > most {
			t.Errorf("the copies of %d bytes take %d", len(baggage), size)
		}
	}
}
