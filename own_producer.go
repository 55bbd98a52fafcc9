package sheaf

import (
	"context"
	"fmt"
	"sync/atomic"

	"github.com/sheaf-go/sheaf/actors"
	"github.com/sheaf-go/sheaf/internal/base/doubt"
	"github.com/sheaf-go/sheaf/internal/engine/ingest"
	"github.com/sheaf-go/sheaf/internal/inside"
)

// ownProducer is the producer through which an instance itself is asked. It is opened for the first
// question, and closes with the instance. Its name has the id of the instance, so no two members share
// it, and a restart takes it over instead of using up another name.
type ownProducer[K Key, E, S any] struct {
	in      *actors.Instance[K, E, S]
	name    string
	opening chan struct{} // holds a value while a goroutine opens the name
	current atomic.Pointer[actors.Producer[K, E]]
}

func newOwnProducer[K Key, E, S any](in *actors.Instance[K, E, S], instance string) *ownProducer[K, E, S] {
	return &ownProducer[K, E, S]{in: in, name: "instance:" + instance, opening: make(chan struct{}, 1)}
}

// Ask implements [inside.Asker].
func (o *ownProducer[K, E, S]) Ask(ctx context.Context, e E, now bool) ([]byte, error) {
	p, err := o.open(ctx)
	if err != nil {
		return nil, ingest.Unanswered(ctx, err)
	}
	return p.Ask(ctx, e, now)
}

// AskAll implements [inside.Asker].
func (o *ownProducer[K, E, S]) AskAll(
	ctx context.Context, once inside.Once, all []E, outcome func(int, []byte, error),
) {
	p, err := o.open(ctx)
	if err == nil {
		asker[K, E]{p}.AskAll(ctx, once, all, outcome)
		return
	}
	err = ingest.Unanswered(ctx, err)
	if once.ID != "" {
		err = doubt.Mark(err) // an earlier try may count
	}
	for i := range all {
		outcome(i, nil, err)
	}
}

// open returns the producer. It opens the name again if that was reclaimed, as after a long partition.
func (o *ownProducer[K, E, S]) open(ctx context.Context) (*actors.Producer[K, E], error) {
	if p := o.usable(); p != nil {
		return p, nil
	}
	select {
	case o.opening <- struct{}{}:
		defer func() { <-o.opening }()
	case <-ctx.Done():
		return nil, fmt.Errorf("open producer %s: %w", o.name, context.Cause(ctx))
	}
	if p := o.usable(); p != nil {
		return p, nil
	}
	p, err := o.in.Producer(ctx, o.name)
	if err != nil {
		return nil, err
	}
	o.current.Store(p)
	return p, nil
}

// usable returns nil if the name has to be opened.
func (o *ownProducer[K, E, S]) usable() *actors.Producer[K, E] {
	p := o.current.Load()
	if p == nil || ingest.IsFenced(p) {
		return nil
	}
	return p
}
