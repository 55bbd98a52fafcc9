package feed

import (
	"context"

	"github.com/sheaf-go/sheaf/actors/api"
	"github.com/sheaf-go/sheaf/internal/connector"
)

// This file has all the generic code of the package, which is compiled again for each app.

// Messages is a log of encoded events: a [*Feed] or a [Sent].
type Messages interface {
	Log() string
	open(ctx context.Context, position uint64) (*reader, error)
}

// Source decodes messages into events.
type Source[E any] struct {
	From   Messages
	Decode func([]byte, *E) error
}

// Log implements [api.Source].
func (s *Source[E]) Log() string { return s.From.Log() }

// Open implements [api.Source].
func (s *Source[E]) Open(ctx context.Context, position uint64) (api.Reader[E], error) {
	r, err := s.From.open(ctx, position)
	if err != nil {
		return nil, err
	}
	t := &typedReader[E]{r: r}
	r.decode = func(message []byte, index int) error { return s.Decode(message, &t.events[index]) }
	return t, nil
}

// typedReader decodes the messages of a reader into events.
type typedReader[E any] struct {
	r      *reader
	events []E // of the current call of Read
}

// Read implements [api.Reader]. The walk has the context of Open.
func (t *typedReader[E]) Read(_ context.Context, events []E, positions []uint64) (int, error) {
	t.events = events
	return t.r.read(positions[:len(events)])
}

// End implements [api.Ender].
func (t *typedReader[E]) End() uint64 { return t.r.end }

var _ connector.BadRecordPasser = (*typedReader[int])(nil)

// PassesBadRecords says that no single message makes Read fail.
func (*typedReader[E]) PassesBadRecords() {}

// GivesFreshEvents tells Sheaf that it need not copy the events.
func (*typedReader[E]) GivesFreshEvents() {}

// Close implements [api.Reader].
func (t *typedReader[E]) Close() error {
	t.r.stop()
	return nil
}
