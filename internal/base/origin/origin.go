// Package origin tells a sink of this module whose messages it gets. The interfaces of sinks name only the output, and a program may wrap
// a sink in another, so this travels in the context.
package origin

import (
	"context"

	"github.com/google/uuid"
)

// App is an app with its store.
type App struct {
	Name  string
	Store uuid.UUID
}

type key struct{}

// With returns a context for the calls of an app's sinks.
func With(ctx context.Context, app App) context.Context { return context.WithValue(ctx, key{}, app) }

// Of returns the app that calls a sink; zero if the program calls it itself.
func Of(ctx context.Context) App {
	app, _ := ctx.Value(key{}).(App)
	return app
}
