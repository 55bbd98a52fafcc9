package natsjs

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/nats-io/nats.go/jetstream"
	"go.uber.org/zap"
)

// Start says where a stream is first read, for [Config]. The zero value is its oldest message.
//
// It applies only while the store does not know the source. The store keeps the start from the moment the source is attached, so all
// members and all later runs use the same one.
//
// Start applies again, and can then skip messages, if the process crashed before it had committed
// the start, if the store has forgotten the source, or if the store was rolled back or restored to
// before the source was first attached.
//
// Do not combine Start with a source that you wrap in your own type; use sheaf.MapSource to convert
// events. A wrapped source evaluates Start in every run. The sequence number is part of the name of
// its log, so Attach returns a *sheaf.LogError once that number differs.
type Start struct {
	kind     startKind
	time     time.Time
	consumer string
}

type startKind int

const (
	atOldest startKind = iota
	atNewest
	atTime
	atConsumer
)

// StartAtNewest skips the messages that the stream has when [Open] is first called.
func StartAtNewest() Start { return Start{kind: atNewest} }

// StartAtTime begins at the first message that NATS stored at t or later, or at the end if there is none. The time must not be in the future.
func StartAtTime(t time.Time) Start { return Start{kind: atTime, time: t} }

// StartAtConsumer begins at the first message that a durable consumer of the stream has not acknowledged. Stop its clients first. Later
// messages that they acknowledged out of order are read too. The consumer is not changed, and only the first run needs it.
//
// To replace a running consumer:
//
//  1. Let its clients finish and acknowledge their messages, and stop them.
//  2. Start the app with StartAtConsumer, and with the consumer's filter as Subjects.
//  3. Delete the consumer once the source appears in the committed offsets, Instance.Cuts.
func StartAtConsumer(name string) Start { return Start{kind: atConsumer, consumer: name} }

func (s Start) validate() error {
	switch {
	case s.kind == atConsumer && (s.consumer == "" || len(s.consumer) > maxName || strings.ContainsAny(s.consumer, ".*>"+whiteSpace)):
		return fmt.Errorf("%w: natsjs.StartAtConsumer got %.80q, which cannot be the name of a consumer", ErrConfig, s.consumer)
	case s.kind == atTime && (s.time.IsZero() || time.Until(s.time) > time.Minute):
		return fmt.Errorf("%w: the time of natsjs.StartAtTime is zero or in the future: %v", ErrConfig, s.time)
	}
	return nil
}

// startTime is the longest that Open looks for the start. It does not fail without it, since most runs do not need it.
const startTime = 2 * time.Second

// find returns the sequence number after which a new source begins.
func (s Start) find(ctx context.Context, in stream, state *jetstream.StreamState, log *zap.Logger) (after uint64, err error) {
	switch s.kind {
	case atOldest:
		return 0, nil
	case atNewest:
		return state.LastSeq, nil
	case atTime:
		after, err = in.lastBefore(ctx, s.time, state)
	case atConsumer:
		after, err = in.acknowledgedBy(ctx, s.consumer, log)
	}
	if err != nil {
		return 0, fmt.Errorf("find natsjs.Config.Start: %w", err)
	}
	return max(after, max(state.FirstSeq, 1)-1), nil
}

// lastBefore returns the sequence number up to which the messages are older than a time. It bisects, since old servers cannot search by time.
func (s stream) lastBefore(ctx context.Context, t time.Time, state *jetstream.StreamState) (uint64, error) {
	low, high := max(state.FirstSeq, 1)-1, state.LastSeq
	for low < high {
		middle := low + (high-low)/2
		m, err := s.find(ctx, query{middle + 1, ">"})
		if err != nil {
			return 0, err
		}
		if m != nil && m.Time.Before(t) {
			low = m.Sequence
		} else {
			high = middle
		}
	}
	return low, nil
}

// acknowledgedBy returns the sequence number up to which a consumer is done.
func (s stream) acknowledgedBy(ctx context.Context, name string, log *zap.Logger) (uint64, error) {
	c, err := call[jetstream.ConsumerInfo](ctx, s, "get the state of consumer "+name, "CONSUMER.INFO."+s.name+"."+name, nil)
	switch {
	case errors.Is(err, jetstream.ErrConsumerNotFound):
		return 0, fmt.Errorf("%w: %w: check its name, or choose another start", ErrConfig, err)
	case err != nil:
		return 0, err
	case c.Cluster != nil && c.Cluster.Leader == "" && len(c.Cluster.Replicas) > 0:
		return 0, fmt.Errorf("consumer %s has no leader, so its state may be old: check the servers, and try again", name)
	case c.NumAckPending > 0 && c.AckFloor.Stream == 0 && c.Config.DeliverPolicy != jetstream.DeliverAllPolicy:
		return 0, fmt.Errorf("%w: consumer %s has not acknowledged its first message, and NATS does not say which that is: use natsjs.StartAtTime", ErrConfig, name)
	}
	if c.NumAckPending > 0 || c.NumWaiting > 0 || c.PushBound {
		log.Warn("the consumer of natsjs.StartAtConsumer still has clients or unacknowledged messages: a new source reads again what they process after its start",
			zap.String("stream", s.name), zap.String("consumer", name), zap.Int("unacknowledged", c.NumAckPending))
	}
	if c.NumAckPending > 0 {
		return c.AckFloor.Stream, nil
	}
	return c.Delivered.Stream, nil
}
