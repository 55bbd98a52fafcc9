package natsjs

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/sheaf-go/sheaf"
)

// message is what a decoder gets.
type message struct {
	jetstream.Msg
	sequence uint64          // in its stream
	ctx      context.Context // of the Read that decodes it
}

// ContextOf returns the context for the decoder of a message, as for a request to a schema registry. It ends when reading stops.
// For a message that a source did not pass to a decoder, it is [context.Background].
func ContextOf(m jetstream.Msg) context.Context {
	if m, ours := m.(*message); ours {
		return m.ctx
	}
	return context.Background()
}

func (m *message) undecodable(why error) *sheaf.UndecodableError {
	e, headers := &sheaf.UndecodableError{Position: m.sequence, Data: m.Data(), Key: []byte(m.Subject()), Err: why}, m.Headers()
	for _, name := range slices.Sorted(maps.Keys(headers)) {
		for _, value := range headers[name] {
			e.Headers = append(e.Headers, sheaf.Header{Name: name, Value: []byte(value)})
		}
	}
	return e
}

// fetched is a message that came from the stream's leader and not from a consumer. It needs no acknowledgement either.
type fetched struct {
	stored *stored
	stream string
}

func (f fetched) Metadata() (*jetstream.MsgMetadata, error) {
	return &jetstream.MsgMetadata{Sequence: jetstream.SequencePair{Stream: f.stored.Sequence}, NumDelivered: 1, Timestamp: f.stored.Time, Stream: f.stream}, nil
}

func (f fetched) Data() []byte         { return f.stored.Data }
func (f fetched) Headers() nats.Header { return f.stored.headers() }
func (f fetched) Subject() string      { return f.stored.Subject }

func (fetched) Reply() string                    { return "" }
func (fetched) Ack() error                       { return nil }
func (fetched) DoubleAck(context.Context) error  { return nil }
func (fetched) Nak() error                       { return nil }
func (fetched) NakWithDelay(time.Duration) error { return nil }
func (fetched) InProgress() error                { return nil }
func (fetched) Term() error                      { return nil }
func (fetched) TermWithReason(string) error      { return nil }
