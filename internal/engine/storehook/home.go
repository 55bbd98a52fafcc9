package storehook

import "context"

type homeKey struct{}

// WithHome returns a context for opening an instance whose disk, which is a test's, has a name. A
// continuous backup takes two instances with one name for successors on one machine.
func WithHome(ctx context.Context, name string) context.Context {
	return context.WithValue(ctx, homeKey{}, name)
}

// Home returns that name; empty if there is none.
func Home(ctx context.Context) string {
	name, _ := ctx.Value(homeKey{}).(string)
	return name
}
