// Package tracing carries an OpenTelemetry trace through the commands, timers and calls of entities.
// It uses only the API, so a program links an exporter only if it imports one.
package tracing

import (
	"context"
	"strings"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/codes"
	"go.opentelemetry.io/otel/trace"
)

// Parent is a span, as a command or a call stores it: the 16 bytes of the trace id, and the 8 of the span
// id. A sampled span has one more: 1 if what follows begins a trace of its own, or else 0. Release v0.5.0
// ignores a parent without that byte. A parent is empty if there is no span.
type Parent string

const (
	spanAt = 16
	linkAt = 24
)

// Scope names the instrumentation.
const Scope = "github.com/sheaf-go/sheaf/entity"

// ParentIn returns the span of a context. One that is not sampled counts too: without it, the client of a
// call would begin a trace of its own, and might sample that.
func ParentIn(ctx context.Context) Parent {
	span := trace.SpanContextFromContext(ctx)
	if !span.IsValid() {
		return ""
	}
	traceID, spanID := span.TraceID(), span.SpanID()
	if !span.IsSampled() {
		return Parent(string(traceID[:]) + string(spanID[:]))
	}
	return Parent(string(traceID[:]) + string(spanID[:]) + "\x00")
}

// Exists reports whether it names a span.
func (p Parent) Exists() bool { return len(p) >= linkAt }

// Sampled reports whether that span is exported.
func (p Parent) Sampled() bool { return len(p) > linkAt }

// TraceID returns the bytes of that id; none without a sampled span, since nobody could look it up.
func (p Parent) TraceID() string {
	if !p.Sampled() {
		return ""
	}
	return string(p[:spanAt])
}

// Linked returns the parent for a timer. That begins a new trace, or one that recurs would never end.
// But a decision not to sample holds for timers too.
func (p Parent) Linked() Parent {
	if !p.Sampled() {
		return p
	}
	return p[:linkAt] + "\x01"
}

// Span returns the span, which must exist.
func (p Parent) Span() trace.SpanContext {
	c := trace.SpanContextConfig{TraceFlags: trace.TraceFlags(0).WithSampled(p.Sampled()), Remote: true}
	copy(c.TraceID[:], p)
	copy(c.SpanID[:], p[spanAt:])
	return trace.NewSpanContext(c)
}

// Start begins the span of a turn or a try, for the entity with a key. The parent must exist.
func (p Parent) Start(
	ctx context.Context, tracer trace.Tracer, name, key string, more ...attribute.KeyValue,
) (context.Context, trace.Span) {
	options := []trace.SpanStartOption{trace.WithAttributes(append(more, Text("sheaf.entity", key))...)}
	if !p.Sampled() || p[linkAt] == 0 {
		ctx = trace.ContextWithSpanContext(ctx, p.Span())
	} else {
		options = append(options, trace.WithNewRoot(), trace.WithLinks(trace.Link{SpanContext: p.Span()}))
	}
	return tracer.Start(ctx, name, options...)
}

// Text returns an attribute. An exporter would lose a whole batch for one text that is no UTF-8.
func Text(name, value string) attribute.KeyValue {
	return attribute.String(name, strings.ToValidUTF8(value, "\uFFFD"))
}

// End ends a span, which has failed unless that text is empty.
func End(span trace.Span, failure string) {
	if failure != "" {
		span.SetStatus(codes.Error, strings.ToValidUTF8(failure, "\uFFFD"))
	}
	span.End()
}
