package member

import (
	"context"
	"errors"
	"time"

	"github.com/sheaf-go/sheaf/actors"
	"github.com/sheaf-go/sheaf/actors/api"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/internal/base/errkind"
	"github.com/sheaf-go/sheaf/internal/engine/feed"
	"github.com/sheaf-go/sheaf/internal/engine/ingest"
	"github.com/sheaf-go/sheaf/internal/inside"
	"github.com/sheaf-go/sheaf/internal/record/repair"
	"github.com/sheaf-go/sheaf/vnode"
)

// Go compiles every method of a generic type in each package that mentions it, and does the same for
// every generic type that it finds through fields and signatures, even those of ordinary types. So
// the public types hold the engine only through the interfaces in this file, which name none of its
// parts. See "Generic and ordinary code" in docs/internals/architecture.md.

// Engine is what a client and a member ask of an [actors.Instance]. A key is a *K, a state a
// *S, and yield a func(K, S) bool.
type Engine interface {
	Flusher
	Done() <-chan struct{}
	Err() error
	Get(ctx context.Context, key, state any) (found bool, err error)
	Scan(ctx context.Context, yield any) error
	Status() api.Status

	OpenProducer(ctx context.Context, name string) (Producer, error)
}

// Member is a started engine with its store. Its methods serve those of sheaf.Instance, which describes them.
type Member interface {
	Engine
	Attach(ctx context.Context, name string, from ingest.Log) (<-chan struct{}, error)
	AttachAll(ctx context.Context, sources map[string]ingest.Log) (map[string]<-chan struct{}, error)
	Cuts() []backend.Cut
	EpochAt(ctx context.Context, t time.Time) (vnode.Epoch, error)
	Erase(ctx context.Context) error
	GetSealed(ctx context.Context, key, state any) (found bool, epoch vnode.Epoch, err error)
	Overview(ctx context.Context) api.Overview
	Pin(ctx context.Context, name string) (vnode.Epoch, error)
	Pins(ctx context.Context) ([]backend.Pin, error)
	ScanAt(ctx context.Context, e vnode.Epoch, yield any) error
	SentAt(ctx context.Context, e vnode.Epoch, yield func(event []byte) error) error
	Timeline() []api.TimelineEntry
	Unpin(ctx context.Context, name string) error

	Follow(ctx context.Context, name string, from FeedPlace, decode any) (<-chan struct{}, error)
	OpenResumable(ctx context.Context, name string) (Resumable, error)
	Origin(ctx context.Context) (feed.Origin, error)
	OwnSender(ctx context.Context) (any, error)
	Repair(ctx context.Context, r repair.Repair) error
	Services() inside.Services
	Settle(ctx context.Context) error
}

// Producer is an [ingest.Producer].
type Producer interface {
	Flusher
	Sender() any
}

// Resumable is an [ingest.Resumable].
type Resumable interface {
	Flusher
	Pusher() any
	Sealed() uint64
	Finish(ctx context.Context) error
}

// started implements [Engine].
type started struct{ *actors.Instance }

func (s started) OpenProducer(ctx context.Context, name string) (Producer, error) {
	return s.Producer(ctx, name)
}

func (s started) OpenResumable(ctx context.Context, name string) (Resumable, error) {
	return s.Resumable(ctx, name)
}

// Flusher is what an engine and its producers have in common.
type Flusher interface {
	Flush(ctx context.Context) error
	Close(ctx context.Context) error
	TakeRejected() error
}

// Flush seals what was sent, and only then reports the rejected events.
func Flush(ctx context.Context, f Flusher) error {
	if err := f.Flush(ctx); err != nil {
		return errkind.MarkMayCount(err)
	}
	return f.TakeRejected()
}

// WithRejected adds the rejected events to the outcome of the call that ends f.
func WithRejected(err error, f Flusher) error {
	return errors.Join(errkind.MarkMayCount(err), f.TakeRejected())
}
