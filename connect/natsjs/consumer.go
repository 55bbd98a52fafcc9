package natsjs

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/nats-io/nats.go/jetstream"
	"golang.org/x/sync/semaphore"
)

// consumer brings the messages of a stream from a position on. It heals nothing: after any fault, Sheaf opens another reader.
type consumer struct {
	stream
	id       string
	pulling  jetstream.ConsumeContext
	messages chan jetstream.Msg
	room     *semaphore.Weighted // bounds the bytes of messages
	end      context.CancelFunc
	taken    uint64 // messages so far
}

// message is one that a consumer has brought.
type message struct {
	jetstream.Msg
	sequence uint64 // in its stream
}

// Bytes of messages that wait for the reader, and those that each takes besides its data.
const aheadBytes, leastWeight = 4 << 20, 256

func weightOf(m jetstream.Msg) int64 { return int64(min(len(m.Data())+leastWeight, aheadBytes)) }

var errMissed = errors.New("messages have not arrived, as after a restart of a server: they are read again")

func consume(ctx context.Context, s stream, subjects []string, position uint64) (*consumer, error) {
	ctx, cancel := s.patient(ctx)
	defer cancel()
	made, err := s.js.CreateConsumer(ctx, s.name, jetstream.ConsumerConfig{
		Description: "a reader of Sheaf", FilterSubjects: subjects, DeliverPolicy: jetstream.DeliverByStartSequencePolicy, OptStartSeq: position + 1,
		AckPolicy: jetstream.AckNonePolicy, MemoryStorage: true, Replicas: 1, InactiveThreshold: time.Minute,
	})
	if err != nil {
		return nil, fmt.Errorf("create a consumer: %w", err)
	}
	life, end := context.WithCancel(context.Background())
	c := &consumer{stream: s, id: made.CachedInfo().Name, messages: make(chan jetstream.Msg, aheadBytes/leastWeight), room: semaphore.NewWeighted(aheadBytes), end: end}
	c.pulling, err = made.Consume(func(m jetstream.Msg) {
		if c.room.Acquire(life, weightOf(m)) == nil {
			c.messages <- m
		}
	}, jetstream.PullMaxBytes(s.js.Conn().MaxPayload()+256<<10)) // more would only fill the server's queue for a slow link
	return c, err
}

// batch returns a message that was received, and those that wait behind it.
func (c *consumer) batch(first jetstream.Msg) (all []message, _ error) {
	for m, more := first, len(c.messages); ; m, more = <-c.messages, more-1 {
		c.room.Release(weightOf(m))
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
	c.end()
	c.pulling.Stop()
	if c.connected() == nil {
		ctx, cancel := context.WithTimeout(context.Background(), time.Second)
		defer cancel()
		_ = c.js.DeleteConsumer(ctx, c.name, c.id) // else the server does it after a minute
	}
}
