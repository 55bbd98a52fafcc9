// Package fanout runs numbered calls side by side.
package fanout

import (
	"context"
	"sync"

	"golang.org/x/sync/errgroup"
)

// Do calls do for 0 to n-1 on at most workers goroutines, and returns after all calls have ended. The first error cancels the other calls, and
// is the result. A nil result means that every call was made and has succeeded.
func Do(ctx context.Context, workers, n int, do func(ctx context.Context, i int) error) error {
	group, running := errgroup.WithContext(ctx)
	group.SetLimit(workers)
	for i := 0; i < n && running.Err() == nil; i++ {
		group.Go(func() error { return do(running, i) })
	}
	if group.Wait() != nil {
		return context.Cause(running)
	}
	return context.Cause(ctx) // if it has ended, calls may be missing
}

// Each calls do for 0 to n-1 at once, and returns the error of each call. No failure cancels another call.
func Each(n int, do func(i int) error) []error {
	errs := make([]error, n)
	var others sync.WaitGroup
	for i := 1; i < n; i++ {
		others.Go(func() { errs[i] = do(i) })
	}
	if n > 0 {
		errs[0] = do(0)
	}
	others.Wait()
	return errs
}
