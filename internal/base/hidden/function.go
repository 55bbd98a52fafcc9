package hidden

import (
	"context"
	"reflect"
)

// MarkFunc returns a function that calls f and that [IsMarkedFunc] recognizes. An inlined copy would have other code.
//
//go:noinline
func MarkFunc[T any](f func(context.Context, T) error) func(context.Context, T) error {
	return func(ctx context.Context, v T) error { return f(ctx, v) }
}

// IsMarkedFunc reports whether [MarkFunc] returned f.
func IsMarkedFunc[T any](f func(context.Context, T) error) bool {
	return reflect.ValueOf(f).Pointer() == reflect.ValueOf(MarkFunc(f)).Pointer()
}
