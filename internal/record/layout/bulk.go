package layout

import "context"

type bulkKey struct{}

// Bulk returns a context for copying a store, whose requests are given up only if they stall. Other
// requests have a fixed time, since replies wait for them and another connection may be quicker.
func Bulk(ctx context.Context) context.Context { return context.WithValue(ctx, bulkKey{}, true) }

// IsBulk reports whether a context is one for copying.
func IsBulk(ctx context.Context) bool { return ctx.Value(bulkKey{}) != nil }
