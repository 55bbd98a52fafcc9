package backend

import (
	"context"
	"encoding/binary"
	"math"
	"math/rand/v2"

	"go.opentelemetry.io/otel/trace"
)

// untraced returns the context for a request to the store. Package blob begins a span for each request,
// with the program's global provider, and has no setting against that. Without a parent each would be a
// trace of its own. So unless the request serves a span that is being recorded, it gets a parent that is
// not sampled.
func untraced(ctx context.Context) context.Context {
	if trace.SpanFromContext(ctx).IsRecording() {
		return ctx
	}

	// A sampler by ratio reads the second half of the id, and leaves out the highest. One that takes every
	// span still exports this one, so the first half differs: no collector can keep a trace without end.
	parent := trace.SpanContextConfig{SpanID: trace.SpanID{1}}
	binary.BigEndian.PutUint64(parent.TraceID[:8], rand.Uint64())
	binary.BigEndian.PutUint64(parent.TraceID[8:], math.MaxUint64)
	return trace.ContextWithSpanContext(ctx, trace.NewSpanContext(parent))
}
