package backend

import (
	"bytes"
	"context"

	"go.opentelemetry.io/otel/trace"
)

// untraced returns the context for a request to the store. Package blob begins a span for each request,
// with the program's global provider, and has no setting against that. Without a parent each would be a
// trace of its own. So unless the request serves a span that is being recorded, it gets a parent that is
// not sampled. Its trace id is the highest, which a sampler by ratio leaves out too.
func untraced(ctx context.Context) context.Context {
	if trace.SpanFromContext(ctx).IsRecording() {
		return ctx
	}
	return trace.ContextWithSpanContext(ctx, unsampled)
}

var unsampled = trace.NewSpanContext(trace.SpanContextConfig{ //nolint:gochecknoglobals // a constant
	TraceID: trace.TraceID(bytes.Repeat([]byte{0xff}, len(trace.TraceID{}))),
	SpanID:  trace.SpanID{1},
})
