package ingest

import (
	"cmp"
	"context"
	"fmt"

	"github.com/sheaf-go/sheaf/actors/api"
	"github.com/sheaf-go/sheaf/internal/codec/deep"
	"github.com/sheaf-go/sheaf/vnode"
)

// Pusher takes the events of a [Resumable]. Its methods are those of sheaf.Resumable.
type Pusher[E any] interface {
	Send(ctx context.Context, position uint64, e E) error
	SendBatch(ctx context.Context, first uint64, events []E) error
}

// pusher implements [Pusher] and [pushedEvents]. The lock of its producer guards it.
type pusher[K vnode.Key, E any] struct {
	app      *typedEvents[K, E]
	producer *Resumable
	events   []E // one for each of the producer's positions
	to       recipients[K, E]
	walker   *deep.Walker[E] // nil if events refer to no memory
}

var (
	_ Pusher[int]     = (*pusher[string, int])(nil)
	_ api.Source[int] = (*pusher[string, int])(nil)
)

func (t *typedEvents[K, E]) newPusher(r *Resumable) pushedEvents {
	return &pusher[K, E]{app: t, producer: r, to: t.recipients(len(r.newestOf)), walker: deep.For[E]()}
}

// Send implements [Pusher].
func (p *pusher[K, E]) Send(ctx context.Context, position uint64, e E) error {
	r := p.producer
	r.mu.Lock()
	defer r.mu.Unlock()
	if err := cmp.Or(r.admit(ctx), r.checkPositions(position, 1)); err != nil {
		return fmt.Errorf("send event %d to resumable producer %s: %w", position, r.name, err)
	}
	if position == r.last {
		return p.checkRepeat(e)
	}
	if position > r.last { // else it was sent before
		p.take(e, position)
		r.news.Tell()
	}
	return nil
}

// SendBatch implements [Pusher].
func (p *pusher[K, E]) SendBatch(ctx context.Context, first uint64, events []E) error {
	r := p.producer
	r.mu.Lock()
	defer r.mu.Unlock()
	if err := cmp.Or(r.admit(ctx), r.checkPositions(first, uint64(len(events)))); err != nil {
		return fmt.Errorf("send events from %d to resumable producer %s: %w", first, r.name, err)
	}
	if first <= r.last && r.last-first < uint64(len(events)) {
		if err := p.checkRepeat(events[r.last-first]); err != nil {
			return err
		}
	}
	for i, e := range events {
		if at := first + uint64(i); at > r.last {
			p.take(e, at)
		}
	}
	r.news.Tell()
	return nil
}

// take keeps the next event.
func (p *pusher[K, E]) take(e E, position uint64) {
	r := p.producer
	p.events = append(p.events, e)
	r.positions = append(r.positions, position)
	if p.walker != nil {
		size := p.walker.Size(&p.events[len(p.events)-1])
		r.payloads = append(r.payloads, size)
		r.payload += size
	}
	r.last = position

	recipients := p.app.recipientsOf(&p.to, e)
	for _, to := range recipients {
		r.newestOf[to.vnode] = position // a read of that vnode must wait for the event
	}
	keyPrint := p.keyPrint(recipients)
	r.keyPrints = append(r.keyPrints, keyPrint)
	r.lastPrint = uint64(keyPrint)
}

// keyPrint returns the fingerprint of an event's one key; 0 for none. Stores keep it, so it must never change.
//
// The rest of the event is left out: a repeat may rightly have another time in it, or a field of a later release.
// Sixteen bits are enough to notice another key, and too few to identify one that was erased.
func (p *pusher[K, E]) keyPrint(to []recipient) uint16 {
	if p.app.KeysOf != nil || len(to) == 0 {
		return 0
	}
	return max(uint16(to[0].hash), 1)
}

// checkRepeat gets an event that comes again at the last position. If that has another key, the numbers have begun
// anew, and the events so far were no repeats either.
func (p *pusher[K, E]) checkRepeat(e E) error {
	r := p.producer
	keyPrint := uint64(p.keyPrint(p.app.recipientsOf(&p.to, e)))
	if r.lastPrint == 0 || keyPrint == 0 || keyPrint == r.lastPrint {
		return nil
	}
	const text = "send event %d to resumable producer %s: %w, but an event with another key has had this one, " +
		"and all up to it are ignored: number new events from Sealed()+1, or give them a producer with another name"
	return fmt.Errorf(text, r.last, r.name, api.ErrPosition)
}

func (p *pusher[K, E]) drop(n int) {
	clear(p.events[:n])
	p.events = p.events[n:]
}

// Log is empty: the events are in no log.
func (*pusher[K, E]) Log() string { return "" }

// Open returns a reader of the events after a position, which is never below the sealed one.
func (p *pusher[K, E]) Open(_ context.Context, position uint64) (api.Reader[E], error) {
	return &pushedReader[K, E]{from: p, at: position}, nil
}

type pushedReader[K vnode.Key, E any] struct {
	from *pusher[K, E]
	at   uint64 // newest position that it has returned
}

// Read copies events out, and waits for one if there are none.
func (pr *pushedReader[K, E]) Read(ctx context.Context, events []E, positions []uint64) (int, error) {
	p, r := pr.from, pr.from.producer
	r.mu.Lock()
	defer r.mu.Unlock()
	first, err := r.awaitEvents(ctx, pr.at)
	if err != nil {
		return 0, err
	}
	n := copy(events, p.events[first:])
	copy(positions, r.positions[first:first+n])
	for i := 0; i < n && p.walker.Mutable(); i++ {
		p.walker.Unshare(&p.events[first+i]) // updates may change what was read, and it may be read again (I4)
	}
	pr.at = positions[n-1]
	return n, nil
}

// GivesFreshEvents implements [connector.FreshReader].
func (*pushedReader[K, E]) GivesFreshEvents() {}

// Close implements [api.Reader].
func (*pushedReader[K, E]) Close() error { return nil }
