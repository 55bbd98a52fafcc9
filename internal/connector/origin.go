package connector

import (
	"context"
	"fmt"

	"github.com/google/uuid"
)

// App is an app with its store.
type App struct {
	Name  string
	Store uuid.UUID
}

type key struct{}

// WithApp returns a context for the calls of an app's sinks.
func WithApp(ctx context.Context, app App) context.Context { return context.WithValue(ctx, key{}, app) }

// AppOf returns the app that calls a sink; zero if the program calls it itself.
func AppOf(ctx context.Context) App {
	app, _ := ctx.Value(key{}).(App)
	return app
}

// WayBack returns the steps by which a sink follows a store that went back: its messages of epochs above holds are void, and its position must
// become known.
type WayBack func(holds uint64, known string) string

type wayBackKey struct{}

// Asking returns a context for a call of Resume, in which the sink can leave its way back.
func Asking(ctx context.Context, answer *WayBack) context.Context {
	return context.WithValue(ctx, wayBackKey{}, answer)
}

// TellWayBack leaves the way back of a sink with the caller of Resume.
func TellWayBack(ctx context.Context, w WayBack) {
	if answer, asks := ctx.Value(wayBackKey{}).(*WayBack); asks {
		*answer = w
	}
}

// AppendOnly returns the way back of a sink that cannot delete, and whose messages have their position in a header.
func AppendOnly(connector, header string) WayBack {
	return func(holds uint64, known string) string {
		return fmt.Sprintf("the messages that it has now with an epoch above %d in their header %s are void, and their events are read again: "+
			"let its consumers drop or undo those, and call %s.Sink.SetPosition with %q", holds, header, connector, known)
	}
}
