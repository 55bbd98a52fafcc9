package storehook

import "context"

type farKey struct{}

// WithFar returns a context for opening an instance that reads and writes states as on a bucket, although
// its store is in memory or in a folder.
func WithFar(ctx context.Context) context.Context {
	return context.WithValue(ctx, farKey{}, true)
}

// IsFar reports whether a context is from [WithFar].
func IsFar(ctx context.Context) bool { return ctx.Value(farKey{}) != nil }
