// Package watching has the loop of all who wait for an entity to change: entity.Await, the feed of the
// watchers, and the tail of a log. They differ only in their look and their rest.
//
//	┌─▶ watch ─▶ look ─▶ wait for a change ─▶ rest ─┐
//	└───────────────────────────────────────────────┘
package watching

import "context"

// Watch begins to watch, until stop is called. The function wait returns once something may differ from
// what a look after Watch has found, or its context has ended.
type Watch func() (wait func(context.Context), stop func())

// Next says when the next look is due.
type Next int

const (
	// Never ends the loop.
	Never Next = iota
	// AfterChange waits for the watch, and then rests.
	AfterChange
	// AfterRest only rests, since the look has lacked something of which no watch tells.
	AfterRest
)

// Loop looks until a look says [Never]. It returns the first error of a look or a rest. The end of the
// context only ends a wait, so one of those two must report it.
//
// The rest keeps those who watch a busy entity from delaying its commands.
func Loop(ctx context.Context, watch Watch, look func() (Next, error), rest func() error) error {
	for {
		next, err := round(ctx, watch, look)
		if err != nil || next == Never {
			return err
		}
		if err := rest(); err != nil {
			return err
		}
	}
}

func round(ctx context.Context, watch Watch, look func() (Next, error)) (Next, error) {
	// The watch comes first, so no change between the look and the wait is missed.
	wait, stop := watch()
	defer stop()

	next, err := look()
	if err == nil && next == AfterChange {
		wait(ctx)
	}
	return next, err
}
