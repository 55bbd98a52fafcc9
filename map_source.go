package sheaf

import (
	"context"
	"slices"

	"github.com/sheaf-go/sheaf/internal/connector"
)

// MapSource converts the events of a source, for an app with events of another type. The log and the positions stay those of the source, and so does
// what it tells of its end. The function must depend on its argument alone.
func MapSource[M, E any](from Source[M], convert func(M) E) Source[E] {
	mapped := mappedSource[M, E]{from, convert}
	_, ownReader := from.(Reader[M]) // such a source must not be asked while it reads
	if end, knows := from.(Ender); knows && !ownReader {
		return struct {
			mappedSource[M, E]
			Ender
		}{mapped, end}
	}
	return mapped
}

type mappedSource[M, E any] struct {
	from    Source[M]
	convert func(M) E
}

var _ connector.Binder[Source[int]] = mappedSource[string, int]{}

func (s mappedSource[M, E]) Log() string { return s.from.Log() }

// Bind lets the source of a connector learn what the store knows of its log.
func (s mappedSource[M, E]) Bind(ctx context.Context, name string, logs map[string]string) (_ Source[E], seal bool, err error) {
	bound := s.from
	if b, binds := bound.(connector.Binder[Source[M]]); binds {
		if bound, seal, err = b.Bind(ctx, name, logs); err != nil {
			return nil, false, err
		}
	}
	return MapSource(bound, s.convert), seal, nil
}

// Open returns a reader that has the optional methods of the source's own.
func (s mappedSource[M, E]) Open(ctx context.Context, position uint64) (Reader[E], error) {
	from, err := s.from.Open(ctx, position)
	if err != nil {
		return nil, err
	}
	r := &mappedReader[M, E]{from: from, convert: s.convert}
	end, knows := from.(Ender)
	passer, passes := from.(connector.BadRecordPasser)
	switch {
	case knows && passes:
		return struct {
			Reader[E]
			Ender
			connector.BadRecordPasser
		}{r, end, passer}, nil
	case knows:
		return struct {
			Reader[E]
			Ender
		}{r, end}, nil
	case passes:
		return struct {
			Reader[E]
			connector.BadRecordPasser
		}{r, passer}, nil
	}
	return r, nil
}

type mappedReader[M, E any] struct {
	from    Reader[M]
	convert func(M) E
	buffer  []M
}

func (r *mappedReader[M, E]) Read(ctx context.Context, events []E, positions []uint64) (int, error) {
	r.buffer = slices.Grow(r.buffer[:0], len(events))[:len(events)]
	n, err := r.from.Read(ctx, r.buffer, positions)
	for i := range min(n, len(events)) {
		events[i], r.buffer[i] = r.convert(r.buffer[i]), *new(M) // the event may share its memory
	}
	return n, err
}

func (r *mappedReader[M, E]) Close() error { return r.from.Close() }
