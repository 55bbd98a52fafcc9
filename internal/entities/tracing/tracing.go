// Package tracing carries an OpenTelemetry trace through the commands, timers and calls of entities.
// It uses only the API, so a program links an exporter only if it imports one.
package tracing

import (
	"context"
	"encoding/binary"
	"strings"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/baggage"
	"go.opentelemetry.io/otel/codes"
	"go.opentelemetry.io/otel/trace"

	"github.com/sheaf-go/sheaf/internal/base/varint"
)

// Parent is a span with its W3C context, as a command or a call stores it. It is empty if there is no span.
//
//	size  field
//	16    id of the trace
//	8     id of the span
//	1     the bits linked and unsampled; left out if only unsampled is set, and nothing follows
//	1     the other flags of the span; this and the rest are left out if all are empty
//	…     the tracestate, after its length as a varint
//	…     the baggage
//
// A parent is stored in two parts; see [Parent.Split].
type Parent string

const (
	spanAt  = 16
	bitsAt  = 24
	flagsAt = 25
)

const (
	linked    = 1 << iota // what follows begins a trace of its own
	unsampled             // the span is not exported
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
	p := append(append(make([]byte, 0, 64), traceID[:]...), spanID[:]...)

	// Package baggage limits its text as the W3C does.
	flags := span.TraceFlags().WithSampled(false)
	state, bag := shortState(span.TraceState().String()), baggage.FromContext(ctx).String()
	hasMore := flags != 0 || state != "" || bag != ""
	switch {
	case span.IsSampled():
		p = append(p, 0)
	case hasMore:
		p = append(p, unsampled)
	}
	if hasMore {
		p = append(varint.AppendText(append(p, byte(flags)), state), bag...)
	}
	return Parent(p)
}

// Split returns the two parts in which a head and a notice store the parent. The first has the ids, and the
// bits of a sampled span. Their sum is the parent again.
func (p Parent) Split() (span, rest Parent) {
	at := min(len(p), bitsAt)
	if p.Sampled() {
		at = flagsAt
	}
	return p[:at], p[at:]
}

// Exists reports whether it names a span.
func (p Parent) Exists() bool { return len(p) >= bitsAt }

// Sampled reports whether that span is exported.
func (p Parent) Sampled() bool { return p.bits()&unsampled == 0 }

func (p Parent) bits() byte {
	if len(p) <= bitsAt {
		return unsampled
	}
	return p[bitsAt]
}

// TraceID returns the bytes of that id; none without a sampled span, since nobody could look it up.
func (p Parent) TraceID() string {
	if !p.Sampled() {
		return ""
	}
	return string(p[:spanAt])
}

// Linked returns the parent for a timer, of one that exists. A timer begins a new trace, or one that recurs
// would never end. So it inherits neither the decision of the sampler, nor the tracestate or the baggage.
func (p Parent) Linked() Parent { return p[:bitsAt] + Parent([]byte{p.bits() | linked}) }

// Span returns the span, which must exist.
func (p Parent) Span() trace.SpanContext {
	span, _ := p.parse()
	return span
}

// parse returns the span, and the text of the baggage.
func (p Parent) parse() (_ trace.SpanContext, bag string) {
	c := trace.SpanContextConfig{Remote: true}
	copy(c.TraceID[:], p)
	copy(c.SpanID[:], p[spanAt:])
	if len(p) > flagsAt {
		c.TraceFlags = trace.TraceFlags(p[flagsAt])
		texts := []byte(p[flagsAt+1:])
		if size, n := binary.Uvarint(texts); n > 0 && size <= uint64(len(texts)-n) {
			texts = texts[n:]
			c.TraceState, _ = trace.ParseTraceState(string(texts[:size])) // empty after an error
			bag = string(texts[size:])
		}
	}
	c.TraceFlags = c.TraceFlags.WithSampled(p.Sampled())
	return trace.NewSpanContext(c), bag
}

// Start begins the span of a turn or a try, for the entity with a key. The parent must exist.
func (p Parent) Start(
	ctx context.Context, tracer trace.Tracer, name, key string, more ...attribute.KeyValue,
) (context.Context, trace.Span) {
	options := []trace.SpanStartOption{trace.WithAttributes(append(more, Text("sheaf.entity", key))...)}
	span, bag := p.parse()
	switch {
	case p.bits()&linked == 0:
		ctx = trace.ContextWithSpanContext(ctx, span)
	case p.Sampled():
		options = append(options, trace.WithNewRoot(), trace.WithLinks(trace.Link{SpanContext: span}))
	default:
		options = append(options, trace.WithNewRoot()) // nobody could follow the link
	}
	if members, _ := baggage.Parse(bag); members.Len() > 0 {
		ctx = baggage.ContextWithBaggage(ctx, members)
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
