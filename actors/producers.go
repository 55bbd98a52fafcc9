package actors

import (
	"context"

	"github.com/sheaf-go/sheaf/actors/api"
	"github.com/sheaf-go/sheaf/internal/engine/ingest"
	"github.com/sheaf-go/sheaf/vnode"
)

// Producer is a plain producer: it counts its own events and keeps them until they are sealed. Many
// goroutines may use it at once; the events of one goroutine keep their order per key.
type Producer[K vnode.Key, E any] struct {
	producer *ingest.Producer
	sender   ingest.Sender[E]
}

// Send takes an event and returns its position. It waits while a limit is reached, until ctx ends. The
// event is durable once a later [Producer.Flush] has returned; until then Sheaf keeps it and sends it
// again as needed. From now on Sheaf owns all memory that the event refers to.
func (p *Producer[K, E]) Send(ctx context.Context, e E) (position uint64, err error) {
	return p.sender.Send(ctx, e)
}

// SendBatch takes events in their order and returns the position of the last one; the others have the
// positions right before it. If it returns an error, it has taken none of them. It waits as
// [Producer.Send] does, and may then exceed the limits by the size of the batch. The caller keeps the
// slice, and Sheaf owns all memory that the events refer to.
func (p *Producer[K, E]) SendBatch(ctx context.Context, events []E) (position uint64, err error) {
	return p.sender.SendBatch(ctx, events)
}

// Ask takes an event and returns the encoded answer of its update, once the event is sealed, or with
// now once it is applied. An event that was refused is a [*api.RefusedError], and changed nothing. An
// error after which the event may count is sheaf.ErrMayCount.
func (p *Producer[K, E]) Ask(ctx context.Context, e E, now bool) ([]byte, error) {
	return p.sender.Ask(ctx, e, now)
}

// Flush returns once all events sent before it are sealed. If the producer was fenced before that, the error is a
// [*api.FencedError].
func (p *Producer[K, E]) Flush(ctx context.Context) error {
	return p.producer.Flush(ctx)
}

// Close accepts no more events, seals all accepted ones, and ends the producer. Its name then takes
// none of the places for names, and may be opened again. If ctx ends first, the producer keeps the
// unsealed events: another Close continues to seal them, and so do Flush and Close of the instance. If
// the producer was fenced before all events were sealed, the error is a [*api.FencedError].
func (p *Producer[K, E]) Close(ctx context.Context) error {
	return p.producer.Close(ctx)
}

// TakeRejected returns, once, a [*api.RejectedError] if events of the producer were rejected.
func (p *Producer[K, E]) TakeRejected() error {
	return p.producer.TakeRejected()
}

// Resumable is a producer with events to which the program gives positions. The instance treats it as
// a source: it keeps the unsealed events, and they are read from it again if needed.
type Resumable[E any] struct {
	producer *ingest.Resumable
	pusher   ingest.Pusher[E]
}

// Send takes the event at a position. An event that was sent before is ignored.
func (r *Resumable[E]) Send(ctx context.Context, position uint64, e E) error {
	return r.pusher.Send(ctx, position, e)
}

// SendBatch takes events at consecutive positions, the first of which is given. It ignores those that
// were sent before. If it returns an error, it has taken none of them. It waits as [Resumable.Send]
// does, and may then exceed the limit by the size of the batch.
func (r *Resumable[E]) SendBatch(ctx context.Context, first uint64, events []E) error {
	return r.pusher.SendBatch(ctx, first, events)
}

// Sealed is the position of the newest sealed event.
func (r *Resumable[E]) Sealed() uint64 {
	return r.producer.Sealed()
}

// Flush returns once all events sent before it are sealed.
func (r *Resumable[E]) Flush(ctx context.Context) error {
	return r.producer.Flush(ctx)
}

// Close accepts no more events, seals the others, and leaves the name at that position.
func (r *Resumable[E]) Close(ctx context.Context) error {
	return r.producer.Close(ctx)
}

// Finish says that no event follows, and returns once that is sealed.
func (r *Resumable[E]) Finish(ctx context.Context) error {
	return r.producer.Finish(ctx)
}

// TakeRejected returns, once, a [*api.RejectedError] if events of the producer were rejected.
func (r *Resumable[E]) TakeRejected() error {
	return r.producer.TakeRejected()
}

// Log is empty: the events are in no log.
func (r *Resumable[E]) Log() string {
	return r.pusher.(Source[E]).Log()
}

// Open returns a reader of the events after a position, which is never below the sealed one.
func (r *Resumable[E]) Open(ctx context.Context, position uint64) (api.Reader[E], error) {
	return r.pusher.(Source[E]).Open(ctx, position)
}
