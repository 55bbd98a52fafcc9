package history

import "context"

type userKey struct{}

// WithUser returns a context whose commands are those of a user.
func WithUser(ctx context.Context, name string) context.Context {
	return context.WithValue(ctx, userKey{}, name)
}

// UserIn returns the name of that user, cut to what a line keeps; empty if there is none.
func UserIn(ctx context.Context) string {
	name, _ := ctx.Value(userKey{}).(string)
	return cut(name, nameSize)
}
