package natsjs

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"maps"
	"net/url"
	"slices"
	"sync"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/sheaf-go/sheaf"
)

// Sink publishes the messages of one output to a stream, each exactly once and in order. Nobody else should publish to that stream:
// each such message makes the sink fail and look for its position.
type Sink[M any] struct {
	stream stream
	encode func(M) (*nats.Msg, error)

	mu sync.Mutex           // held during a call
	at map[string]*bookmark // by output; nil if the position is not known
}

var (
	_ sheaf.Sink[int] = (*Sink[int])(nil)
	_ sheaf.Resumer   = (*Sink[int])(nil)
)

// window is the number of messages that are published before their acknowledgements are awaited.
const window = 1024

// NewSink returns a sink for a stream with the retention Limits, which must exist. The function encode returns a message with one of the
// stream's subjects.
func NewSink[M any](js jetstream.JetStream, streamName string, encode func(M) (*nats.Msg, error)) *Sink[M] {
	return &Sink[M]{stream: stream{js, streamName}, encode: encode, at: map[string]*bookmark{}}
}

// with runs a call. After an error, the position of its output is not known.
func (s *Sink[M]) with(ctx context.Context, output string, call func() error) error {
	if s.stream.js == nil || s.stream.name == "" || s.encode == nil {
		return fmt.Errorf("%w: js, streamName or encode of natsjs.NewSink is missing", ErrConfig)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if err := call(); err != nil {
		delete(s.at, output)
		return fmt.Errorf("write to NATS stream %q: %w", s.stream.name, s.stream.explained(ctx, err))
	}
	return nil
}

// Resume returns the position of the last message of an output in the stream, also if that message has expired.
func (s *Sink[M]) Resume(ctx context.Context, output string) (at sheaf.MessagePosition, err error) {
	err = s.with(ctx, output, func() error {
		b, err := s.stream.bookmarkAtEnd(ctx, output)
		if err != nil {
			return err
		}
		if at, err = s.stream.positionAt(ctx, b, output); err != nil {
			return err
		}
		b.Position, s.at[output] = at.String(), b
		return b.save(ctx)
	})
	return at, err
}

// SetPosition overwrites the position of an output. It is the way out of a [*sheaf.PositionError]: pass its Output and Known. It may be
// called while the app runs, also by another program.
func (s *Sink[M]) SetPosition(ctx context.Context, output string, at sheaf.MessagePosition) error {
	return s.with(ctx, output, func() error {
		b, err := s.stream.bookmarkAtEnd(ctx, output)
		if err != nil {
			return err
		}
		b.Position, s.at[output] = at.String(), b
		return b.save(ctx)
	})
}

// Emit publishes messages. After an error, the stream may have the first of them, and Emit fails until Resume is called.
func (s *Sink[M]) Emit(ctx context.Context, m sheaf.Messages[M]) error {
	return s.with(ctx, m.Output, func() error {
		b := s.at[m.Output]
		if b == nil {
			return errors.New("its position is not known: call Resume first, also from a sink that wraps this one")
		}
		if b.Position != m.After.String() {
			return fmt.Errorf("the messages follow position %q, but the stream is at %q", m.After, b.Position)
		}
		if err := s.stream.connected(); err != nil {
			return err
		}
		publisher, err := jetstream.New(s.stream.js.Conn()) // its unanswered messages must not pile up in the program's
		if err != nil {
			return err
		}
		defer publisher.CleanupPublisher()
		for some := range slices.Chunk(m.All, window) {
			if err := s.publish(ctx, publisher, b, m.Output, some); err != nil {
				return err
			}
		}
		return b.save(ctx)
	})
}

// publish sends a chain of messages, of which the server takes none behind one that is refused or lost. Sequence numbers alone would not
// do: a stranger's message could take the place of a refused one.
func (s *Sink[M]) publish(ctx context.Context, to jetstream.Publisher, b *bookmark, output string, all []sheaf.Message[M]) (unsent error) {
	var sent []jetstream.PubAckFuture
	chain, before := rand.Text(), ""
	for i, m := range all {
		id := fmt.Sprint(chain, "-", i)
		ack, err := s.send(to, output, m, jetstream.WithExpectStream(s.stream.name), jetstream.WithRetryAttempts(0),
			jetstream.WithExpectLastSequence(b.Sequence+uint64(i)), jetstream.WithExpectLastMsgID(before), jetstream.WithMsgID(id))
		if err != nil {
			unsent = fmt.Errorf("message %v: %w", m.Position, err)
			break
		}
		sent, before = append(sent, ack), id
	}
	for i, ack := range sent {
		if err := s.stream.await(ctx, ack); err != nil {
			return fmt.Errorf("message %v on subject %q: %w", all[i].Position, ack.Msg().Subject, err)
		}
		b.Sequence++
	}
	b.Position = all[len(all)-1].Position.String()
	return unsent
}

func (s *Sink[M]) send(to jetstream.Publisher, output string, m sheaf.Message[M], opts ...jetstream.PublishOpt) (jetstream.PubAckFuture, error) {
	encoded, err := s.encode(m.Value)
	if err != nil {
		return nil, fmt.Errorf("encode it: %w", err)
	}
	if encoded == nil {
		return nil, errors.New("the encoder returned no message")
	}
	out := &nats.Msg{Subject: encoded.Subject, Data: encoded.Data, Header: nats.Header{}}
	maps.Copy(out.Header, encoded.Header)
	out.Header.Set(OutputHeader, url.QueryEscape(output))
	out.Header.Set(PositionHeader, m.Position.String())
	return to.PublishMsgAsync(out, opts...)
}

func (s stream) await(ctx context.Context, ack jetstream.PubAckFuture) error {
	const otherStream, wrongLastID jetstream.ErrorCode = 10060, 10070
	ctx, cancel := s.patient(ctx)
	defer cancel()
	select {
	case <-ack.Ok():
		return nil
	case err := <-ack.Err():
		if e, is := errors.AsType[*jetstream.APIError](err); is && (e.ErrorCode == jetstream.JSErrCodeStreamWrongLastSequence || e.ErrorCode == wrongLastID) {
			return ErrFenced
		}
		if errors.Is(err, jetstream.ErrNoStreamResponse) || errors.Is(err, &jetstream.APIError{ErrorCode: otherStream}) {
			return fmt.Errorf("%w: the stream lacks that subject, or a leader", err)
		}
		return err
	case <-ctx.Done():
		return ctx.Err()
	}
}
