package storehook

import "context"

type preloadKey struct{}

// WithPreload returns a context for opening a single process that loads its state before it takes
// the store over, as it does on a bucket.
func WithPreload(ctx context.Context) context.Context {
	return context.WithValue(ctx, preloadKey{}, true)
}

// Preloads reports whether a context is from [WithPreload].
func Preloads(ctx context.Context) bool { return ctx.Value(preloadKey{}) != nil }
