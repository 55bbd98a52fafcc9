package storehook

import "context"

type levelKey struct{}

// WithLevel returns a context for opening an instance whose terms raise the store only to an older
// format. So a test gets a store that is yet to rise. With 0 it changes nothing.
func WithLevel(ctx context.Context, format int) context.Context {
	return context.WithValue(ctx, levelKey{}, format)
}

// Level returns that format; 0 if there is none.
func Level(ctx context.Context) int {
	format, _ := ctx.Value(levelKey{}).(int)
	return format
}
