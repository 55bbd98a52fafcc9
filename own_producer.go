package sheaf

import (
	"context"
	"fmt"
	"sync/atomic"

	"github.com/sheaf-go/sheaf/internal/base/errkind"
	"github.com/sheaf-go/sheaf/internal/engine/ingest"
	"github.com/sheaf-go/sheaf/internal/engine/instance"
	"github.com/sheaf-go/sheaf/internal/inside"
)

// ownProducer is the producer through which an instance itself is asked. It is opened for the first
// question, and closes with the instance. Its name has the id of the instance, so no two members share
// it, and a restart takes it over instead of using up another name.
type ownProducer struct {
	in      *instance.Instance
	name    string
	opening chan struct{} // holds a value while a goroutine opens the name
	current atomic.Pointer[ingest.Producer]
}

func newOwnProducer(in *instance.Instance, id string) *ownProducer {
	return &ownProducer{in: in, name: "instance:" + id, opening: make(chan struct{}, 1)}
}

// open returns the producer. It opens the name again if that was reclaimed, as after a long partition.
func (o *ownProducer) open(ctx context.Context) (*ingest.Producer, error) {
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
func (o *ownProducer) usable() *ingest.Producer {
	p := o.current.Load()
	if p == nil || p.Fenced() {
		return nil
	}
	return p
}

// ownSender returns the [ingest.Sender] of that producer, or the error of a question without one.
func (m *member) ownSender(ctx context.Context) (any, error) {
	p, err := m.own.open(ctx)
	if err != nil {
		return nil, ingest.Unanswered(ctx, err)
	}
	return p.Sender(), nil
}

// ownAsker asks through the producer of an instance.
type ownAsker[E any] struct{ in memberEngine }

// Ask implements [inside.Asker].
func (o *ownAsker[E]) Ask(ctx context.Context, e E, now bool) ([]byte, error) {
	sender, err := o.in.ownSender(ctx)
	if err != nil {
		return nil, err
	}
	return sender.(ingest.Sender[E]).Ask(ctx, e, now)
}

// AskAll implements [inside.Asker].
func (o *ownAsker[E]) AskAll(ctx context.Context, once inside.Once, all []E, outcome ingest.Outcome) {
	sender, err := o.in.ownSender(ctx)
	if err == nil {
		sender.(ingest.Sender[E]).AskAll(ctx, once, all, outcome)
		return
	}
	if once.ID != "" {
		err = errkind.MarkMayCount(err) // an earlier try may count
	}
	for i := range all {
		outcome(i, nil, err)
	}
}
