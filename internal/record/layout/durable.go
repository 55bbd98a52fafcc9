package layout

import "context"

// A file can be read before it is synced, so a record that a search has found need not be durable. To
// create it again tells, but that is a write. This file has the two ways to know without one.

// ReadsDurable reports whether a backend.Objects shows only what is durable, as a server does.
func ReadsDurable(objects any) bool {
	o, says := objects.(interface{ ReadsDurable() bool })
	return says && o.ReadsDurable()
}

type trustKey struct{}

// Trusting returns the context for a search whose caller may learn meanwhile that a record is durable.
func Trusting(ctx context.Context, durable func(seq uint64) bool) context.Context {
	return context.WithValue(ctx, trustKey{}, durable)
}

// Trusts reports whether a context says that of a record.
func Trusts(ctx context.Context, seq uint64) bool {
	durable, has := ctx.Value(trustKey{}).(func(uint64) bool)
	return has && durable(seq)
}
