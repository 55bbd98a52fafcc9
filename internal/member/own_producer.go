package member

import (
	"context"
	"fmt"
	"sync/atomic"

	"github.com/sheaf-go/sheaf/actors"
	"github.com/sheaf-go/sheaf/internal/engine/ingest"
)

// ownProducer is the producer through which an instance itself is asked. It is opened for the first
// question, and closes with the instance. Its name has the id of the instance, so no two members share
// it, and a restart takes it over instead of using up another name.
type ownProducer struct {
	in      *actors.Instance
	name    string
	opening chan struct{} // holds a value while a goroutine opens the name
	current atomic.Pointer[ingest.Producer]
}

func newOwnProducer(in *actors.Instance, id string) *ownProducer {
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

// OwnSender returns the [ingest.Sender] of that producer, or the error of a question without one.
func (m *member) OwnSender(ctx context.Context) (any, error) {
	p, err := m.own.open(ctx)
	if err != nil {
		return nil, ingest.Unanswered(ctx, err)
	}
	return p.Sender(), nil
}
