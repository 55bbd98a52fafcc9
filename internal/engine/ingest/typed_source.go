package ingest

import (
	"context"
	"io"

	"github.com/sheaf-go/sheaf/actors/api"
	"github.com/sheaf-go/sheaf/internal/codec/deep"
	"github.com/sheaf-go/sheaf/internal/connector"
	"github.com/sheaf-go/sheaf/vnode"
)

func (*typedEvents[K, E]) binder(from Log) bindFunc {
	unbound, binds := from.(connector.Binder[api.Source[E]])
	if !binds {
		return nil
	}
	return func(ctx context.Context, name string, logs map[string]string) (Log, bool, error) {
		return unbound.Bind(ctx, name, logs)
	}
}

func (*typedEvents[K, E]) open(ctx context.Context, from Log, at uint64) (io.Closer, error) {
	return from.(api.Source[E]).Open(ctx, at)
}

// typedRing implements [ring].
type typedRing[E any] struct {
	events []E
	reader api.Reader[E]
	walker *deep.Walker[E] // nil if events refer to no memory
	copies bool            // the reader may use that memory again
}

func (*typedEvents[K, E]) newRing() ring { return &typedRing[E]{walker: deep.For[E]()} }

func (r *typedRing[E]) resize(n int)           { r.events = make([]E, n) }
func (r *typedRing[E]) event(place uint64) any { return &r.events[place] }
func (r *typedRing[E]) clear(from, to uint64)  { clear(r.events[from:to]) }

func (r *typedRing[E]) readFrom(reader io.Closer) {
	_, isFresh := reader.(connector.FreshReader)
	r.reader = reader.(api.Reader[E])
	r.copies = r.walker.Mutable() && !isFresh
}

func (r *typedRing[E]) read(ctx context.Context, place uint64, positions []uint64) (int, error) {
	events := r.events[place:][:len(positions)]
	n, err := r.reader.Read(ctx, events, positions)
	if r.copies {
		for i := range min(n, len(events)) {
			r.walker.Unshare(&events[i])
		}
	}
	return n, err
}

func (r *typedRing[E]) measure(place uint64, sizes []int64) (sum int64) {
	return r.walker.Sizes(r.events[place:][:len(sizes)], sizes)
}

// eventsOf returns the events of a chunk.
func eventsOf[E any](c *chunk) []E {
	return c.ring.(*typedRing[E]).events[c.place:][:len(c.positions)]
}

// newest finds no time in an event for which the app panics. Its vnode rejects it.
func (t *typedEvents[K, E]) newest(c chunk, limit vnode.Millis) (newest vnode.Millis, later bool) {
	events, seen := eventsOf[E](&c), 0
	defer func() {
		if recover() != nil {
			rest, more := t.newest(c.part(seen+1, len(events)), limit)
			newest, later = newest.Later(rest), later || more
		}
	}()
	for ; seen < len(events); seen++ {
		at := t.TimeOf(events[seen])
		if m := vnode.EventMillis(at); m > limit {
			later = true
		} else if !at.IsZero() {
			newest = newest.Later(m)
		}
	}
	return newest, later
}
