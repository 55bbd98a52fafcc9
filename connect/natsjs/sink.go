package natsjs

import (
	"cmp"
	"context"
	"errors"
	"fmt"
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
		p, err := newPublisher(b)
		if err != nil {
			return err
		}
		defer p.close()
		for rest := m.All; len(rest) > 0; {
			some, unfit := s.encodeSome(m.Output, rest)
			if err := cmp.Or(p.publish(ctx, some), unfit); err != nil {
				return err
			}
			rest = rest[len(some):]
		}
		return b.save(ctx)
	})
}

// encodeSome encodes the first messages, as many as are published together. With an error it returns those before the faulty one.
func (s *Sink[M]) encodeSome(output string, all []sheaf.Message[M]) (some []outgoing, err error) {
	size := 0
	for _, m := range all {
		if len(some) == maxGroup || size >= maxGroupBytes {
			break
		}
		encoded, err := s.encode(m.Value)
		if err != nil {
			return some, fmt.Errorf("message %v: encode it: %w", m.Position, err)
		}
		if encoded == nil {
			return some, fmt.Errorf("message %v: the encoder returned no message", m.Position)
		}
		some = append(some, outgoing{encoded, output, m.Position})
		size += encoded.Size()
	}
	return some, nil
}
