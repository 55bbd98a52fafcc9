package natsjs

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/nats-io/nats.go/jetstream"
)

// consumer brings the messages of a stream from a position on. It heals nothing: after any fault, Sheaf opens another reader.
type consumer struct {
	stream
	id       string
	pulling  jetstream.ConsumeContext
	messages chan jetstream.Msg
	closed   chan struct{}
	taken    uint64 // messages so far
}

// message is one that a consumer has brought.
type message struct {
	jetstream.Msg
	sequence uint64 // in its stream
}

var errMissed = errors.New("messages have not arrived, as after a restart of a server: they are read again")

func consume(ctx context.Context, s stream, subjects []string, position uint64) (*consumer, error) {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	made, err := s.js.CreateConsumer(ctx, s.name, jetstream.ConsumerConfig{
		Description: "a reader of Sheaf", FilterSubjects: subjects, DeliverPolicy: jetstream.DeliverByStartSequencePolicy, OptStartSeq: position + 1,
		AckPolicy: jetstream.AckNonePolicy, MemoryStorage: true, Replicas: 1, InactiveThreshold: time.Minute,
	})
	if err != nil {
		return nil, fmt.Errorf("create a consumer: %w", err)
	}
	c := &consumer{stream: s, id: made.CachedInfo().Name, messages: make(chan jetstream.Msg, 256), closed: make(chan struct{})}
	c.pulling, err = made.Consume(func(m jetstream.Msg) {
		select {
		case c.messages <- m:
		case <-c.closed:
		}
	}, jetstream.PullMaxBytes(max(4<<20, 4*s.js.Conn().MaxPayload())))
	return c, err
}

// batch returns a message that was received, and those that wait behind it.
func (c *consumer) batch(first jetstream.Msg) (all []message, _ error) {
	for m, more := first, len(c.messages); ; m, more = <-c.messages, more-1 {
		meta, err := m.Metadata()
		if err != nil {
			return nil, err
		}
		if c.taken++; meta.Sequence.Consumer != c.taken {
			return nil, errMissed
		}
		if all = append(all, message{m, meta.Sequence.Stream}); more == 0 {
			return all, nil
		}
	}
}

func (c *consumer) close() {
	close(c.closed)
	c.pulling.Stop()
	if c.connected() == nil {
		ctx, cancel := context.WithTimeout(context.Background(), time.Second)
		defer cancel()
		_ = c.js.DeleteConsumer(ctx, c.name, c.id) // else the server does it after a minute
	}
}
