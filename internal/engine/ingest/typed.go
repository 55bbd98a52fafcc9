package ingest

import (
	"context"
	"time"

	"github.com/sheaf-go/sheaf/internal/codec/deep"
	"github.com/sheaf-go/sheaf/internal/engine/wire"
	"github.com/sheaf-go/sheaf/internal/entities/figures"
	"github.com/sheaf-go/sheaf/internal/partition/deadletter"
	"github.com/sheaf-go/sheaf/vnode"
)

// App is what this package needs of an app.
type App[K vnode.Key, E any] struct {
	Keys   vnode.KeyOps[K]
	KeyOf  func(E) K         // nil if KeysOf is set
	KeysOf func([]K, E) []K  // nil if each event has one key
	TimeOf func(E) time.Time // nil without event time
	Codec  vnode.Codec[E]    // of the events between instances

	DeadLetter func(vnode.Rejected[E]) // nil: the sender gets an [api.RejectedError]
	Letters    *deadletter.Writer[E]   // nil if only the hook takes rejected events

	// Content appends what tells an event from another request with the same id; nil if only senders
	// know that.
	Content func(dst []byte, e E) []byte
	// Trace is that of extension.Hooks; nil unless the app has traces or a history.
	Trace func(ctx context.Context, e E) (E, bool)
	// Figures counts the questions by FigureOf; nil in a plain app.
	Figures  *figures.Commands
	FigureOf func(e E) int
}

// Adapt hides the types of an app from the rest of this package.
func Adapt[K vnode.Key, E any](app App[K, E]) *Events {
	walker := deep.For[E]()
	hasOutput := app.Letters != nil && app.Letters.Output != ""
	return &Events{
		adapter:  (*typedEvents[K, E])(&app),
		itemSize: wire.BytesOf[E](1), refers: walker != nil, mutable: walker.Mutable(),
		timed: app.TimeOf != nil, severalKeys: app.KeysOf != nil,
		hooked: app.DeadLetter != nil, lettered: hasOutput, keeps: app.Letters != nil && !hasOutput,
	}
}

// typedEvents implements [adapter].
type typedEvents[K vnode.Key, E any] App[K, E]

func (t *typedEvents[K, E]) callHook(r rejectedEvent) {
	typed := vnode.Rejected[E]{
		Vnode: r.Vnode, Origin: r.Origin, Generation: r.Generation, Position: r.Position, Err: r.Err,
	}
	if e, some := r.Event.(*E); some {
		typed.Event = *e
	}
	t.DeadLetter(typed)
}

func (t *typedEvents[K, E]) letter(r rejectedEvent) []byte {
	e, _ := r.Event.(*E)
	l := deadletter.Letter[E]{Source: r.Origin, Position: r.Position, Event: e, Err: r.Err}
	return t.Letters.Encode(l, vnode.MaxMessage)
}

// Untyped returns rejected events for [DeadLetters]. They point to the given ones.
func Untyped[E any](all ...vnode.Rejected[E]) []vnode.Rejected[any] {
	out := make([]rejectedEvent, len(all))
	for i := range all {
		r := &all[i]
		out[i] = rejectedEvent{
			Vnode: r.Vnode, Origin: r.Origin, Generation: r.Generation, Position: r.Position,
			Event: &r.Event, Err: r.Err,
		}
	}
	return out
}
