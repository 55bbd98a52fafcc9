package kafka

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/internal/base/hidden"
	"github.com/sheaf-go/sheaf/internal/base/optional"
	"github.com/sheaf-go/sheaf/internal/connector"
)

// Sink writes messages to a topic. A consumer that reads only committed records gets each exactly once.
//
// Each batch is one transaction, even if it has records for several topics. While those are quick, they
// grow to four times the bounds of a [sheaf.BatchSink]. If Kafka refuses records because together they
// exceed max.message.bytes, the sink sends fewer at a time from then on.
//
// All members use the same transactional id, so Kafka fences the sink of an old coordinator.
// Each record gets the header [PositionHeader], which adds about 60 bytes before compression.
//
// The position is the metadata of an offset that the sink commits for its topic, and a running sink
// renews it every hour. So if you later give [NewSink] another topic, it finds no position, and an
// output that has already written messages stops until [Sink.SetPosition].
type Sink[M any] struct {
	takesBulk //nolint:unused // the outlet looks for it

	id, topic string
	encode    func(M) (*kgo.Record, error)
	opts      []kgo.Opt
	life      context.Context
	cancel    context.CancelFunc
	running   sync.WaitGroup

	mu      sync.Mutex         // guards writers, and the end of life against the start of one
	writers map[string]*writer // by output
}

// takesBulk gets a busy sink larger transactions, each of which waits for several requests in a row.
type takesBulk = hidden.Value[optional.Bulk] //nolint:unused

var (
	_ sheaf.BatchSink[int] = (*Sink[int])(nil)
	_ sheaf.Resumer        = (*Sink[int])(nil)
)

// NewSink returns a sink for a topic, which must exist. It connects when it is first used, with the given options of the client.
//
// The id must be the same on all members and after every restart, and no other app may have it. "ID.OUTPUT" is the transactional id, and
// the consumer group that holds the position. The function encode returns a new record for each message, which may name another topic.
// If it fails or panics, the output stops at that message. Options without effect go to the client's logger, or else to that of package slog.
//
// The options without effect are TransactionalID, DefaultProduceTopic, MaxVersions, ProducerLinger,
// and the options of consumers and groups. With an option that names a group or topics to consume,
// every call of the sink fails. The sink has its own client, so it may write to another Kafka
// cluster than the app reads.
//
// Nothing is copied from an input record, so put what encode needs into the message. A topic that a
// record names must exist. The record's key chooses its partition, unless you pass
// kgo.RecordPartitioner. A compacted topic refuses a record without a key.
func NewSink[M any](id, topic string, encode func(M) (*kgo.Record, error), client ...kgo.Opt) *Sink[M] {
	life, cancel := context.WithCancel(context.Background())
	return &Sink[M]{id: id, topic: topic, encode: encode, opts: slices.Clone(client), life: life, cancel: cancel, writers: map[string]*writer{}}
}

// Resume fences all earlier writers of an output, and then returns its position.
func (s *Sink[M]) Resume(ctx context.Context, output string) (at sheaf.MessagePosition, err error) {
	connector.TellWayBack(ctx, connector.AppendOnly("kafka", PositionHeader))
	err = s.with(ctx, output, func(ctx context.Context, w *writer) error {
		err := w.resume(ctx)
		at = w.at
		return err
	})
	return at, err
}

// Emit commits messages and their last position in one transaction. After an error, it fails until Resume is called.
func (s *Sink[M]) Emit(ctx context.Context, m sheaf.Messages[M]) error {
	return s.with(ctx, m.Output, func(ctx context.Context, w *writer) error {
		if w.session == nil {
			return errors.New("its position is not known: call Resume first, also from a sink that wraps this one")
		}
		if m.After != w.at {
			return fmt.Errorf("the messages follow position %q, but the topic is at %q", m.After, w.at)
		}
		if len(m.All) == 0 {
			return nil
		}
		e := encoding[M]{encode: s.encode, from: m.All, all: make([]message, len(m.All)), stamps: stamps{left: len(m.All)}}
		return w.write(ctx, e.all, e.upTo)
	})
}

// EmitBatch is Emit for several epochs, which share the transaction.
func (s *Sink[M]) EmitBatch(ctx context.Context, batch []sheaf.Messages[M]) error {
	return connector.EmitBatch(ctx, s, batch)
}

// SetPosition overwrites the position of an output. It is the remedy for a [*sheaf.PositionError]: pass its Output and Known. It may be
// called while the app runs, also by another program.
func (s *Sink[M]) SetPosition(ctx context.Context, output string, at sheaf.MessagePosition) error {
	return s.with(ctx, output, func(ctx context.Context, w *writer) error {
		if err := w.fence(ctx); err != nil {
			return err
		}
		w.at = at
		return w.session.writePosition(ctx, at)
	})
}

// Close ends the sink's clients. Close the instance first. Close may be called twice.
func (s *Sink[M]) Close() {
	s.mu.Lock()
	s.cancel()
	s.mu.Unlock()
	s.running.Wait()
}

func (s *Sink[M]) with(ctx context.Context, output string, do func(context.Context, *writer) error) error {
	w, err := s.writerOf(output)
	if err == nil {
		err = w.turn(ctx, func(ctx context.Context) error { return do(ctx, w) })
	}
	if err != nil {
		return fmt.Errorf("write to Kafka topic %q as %q: %w", s.topic, s.id+"."+output, err)
	}
	return nil
}

func (s *Sink[M]) writerOf(output string) (*writer, error) {
	if s.id == "" || s.topic == "" || s.encode == nil {
		return nil, fmt.Errorf("%w: id, topic or encode of kafka.NewSink is missing", ErrConfig)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.life.Err() != nil {
		return nil, errClosed
	}
	if s.writers[output] == nil {
		s.writers[output] = &writer{id: s.id + "." + output, topic: s.topic, opts: s.opts, life: s.life, busy: make(chan struct{}, 1)}
		s.running.Go(s.writers[output].run)
	}
	return s.writers[output], nil
}
