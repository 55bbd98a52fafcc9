package storehook

import (
	"context"
	"time"
)

type todayKey struct{}

// WithToday returns a context for opening an instance in virtual time, which begins in the year 2000. It takes
// no event up to the real date for one from the future.
func WithToday(ctx context.Context, today time.Time) context.Context {
	return context.WithValue(ctx, todayKey{}, today)
}

// Today returns that date; zero if there is none.
func Today(ctx context.Context) time.Time {
	today, _ := ctx.Value(todayKey{}).(time.Time)
	return today
}
