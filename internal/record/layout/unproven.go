package layout

import "context"

type unprovenKey struct{}

// Unproven returns the context for a read of a record that takes one request. The record may be void, and
// one that is absent may be collected or lost.
func Unproven(ctx context.Context) context.Context {
	return context.WithValue(ctx, unprovenKey{}, true)
}

// IsUnproven reports whether a context is from [Unproven].
func IsUnproven(ctx context.Context) bool { return ctx.Value(unprovenKey{}) != nil }
