package kafka

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"

	"github.com/twmb/franz-go/pkg/kerr"
	"go.uber.org/zap"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/internal/base/waiting"
	"github.com/sheaf-go/sheaf/internal/connector"
)

// source is a partition. It is no [sheaf.Ender]: Sheaf would take its End to mean that it is caught up, also while the broker is away.
type source[E any] struct {
	log    logName // its start is negative if that is not found yet
	topics *Topics[E]
	cut    atomic.Pointer[error] // the partition has lost its end; this stays, since other records will get the same offsets
}

// newSource returns the source of a partition as it is for a store that does not know the topic.
func newSource[E any](t *Topics[E], l logName) *source[E] {
	if count := t.starts.counts[l.topic]; l.number < count {
		l.of, l.start = count, -1
		if offset, found := t.starts.known(l.partition); found {
			l.start = max(offset, 0)
		}
	}
	return &source[E]{log: l, topics: t}
}

func (s *source[E]) Log() string { return s.log.String() }

var _ connector.Binder[sheaf.Source[int]] = (*source[int])(nil)

// Bind is called by Sheaf before it attaches the source under a name. It gets the logs that the store has, by the names of their sources.
// A name with a start offset must be sealed at once, or a restart would choose another offset.
func (s *source[E]) Bind(ctx context.Context, name string, logs map[string]string) (_ sheaf.Source[E], seal bool, _ error) {
	l, err := s.nameAmong(ctx, name, logs)
	if l == s.log {
		return s, l.of > 0, err
	}
	return &source[E]{log: l, topics: s.topics}, l.of > 0, err
}

// nameAmong returns the name that the store has for the partition's log, or else a new name.
func (s *source[E]) nameAmong(ctx context.Context, name string, logs map[string]string) (logName, error) {
	t, now := s.topics, s.log
	if stored, is := parseLog(logs[name], now.topic); is && stored.number == now.number && now.id.continues(stored.id, t.config.AcceptIDs) {
		t.brokers.expect(now.topic, stored.id)
		return stored, nil
	}
	for _, text := range logs {
		stored, is := parseLog(text, now.topic)
		switch {
		case !is || !now.id.continues(stored.id, t.config.AcceptIDs):
		case stored.number == now.number && stored.id == now.id:
			return stored, nil // Sheaf refuses a second name for it
		case now.number >= stored.of:
			now.start, now.of = 0, 0 // the partition was added after the topic was first read
		}
	}
	if now.of == 0 {
		return now, nil
	}
	offset, err := t.starts.offsetOf(ctx, now.partition, requestTime)
	if offset < 0 {
		t.config.Logger.Warn("the group of kafka.StartAtGroup has no offset for a partition, which is read from its oldest record", zap.String("source", name))
	}
	now.start = max(offset, 0)
	return now, err
}

// Open returns once the broker has answered the first fetch.
func (s *source[E]) Open(ctx context.Context, position uint64) (sheaf.Reader[E], error) {
	p := s.log.partition
	if err := s.cut.Load(); err != nil {
		return nil, *err
	}
	if s.log.start < 0 {
		return nil, fmt.Errorf("kafka.Open did not find the offset of kafka.Config.Start for %v: attach the source itself, not a wrapper", p)
	}
	offset := max(int64(position), s.log.start)
	r, err := s.openAt(ctx, offset, offset)
	if !errors.Is(err, kerr.OffsetOutOfRange) {
		return r, err
	}
	defer waiting.For(ctx, fmt.Errorf("the Kafka brokers have not said yet where %v begins and ends: check that they run", p))()
	first, failed := s.topics.brokers.offset(ctx, p, earliest, 0)
	switch {
	case failed != nil:
		return nil, fmt.Errorf("%w; ask for its first offset: %w", err, failed)
	case first <= offset:
		return nil, s.beyondEnd(ctx, offset, err)
	case offset == 0:
	case s.topics.config.SkipDeleted:
		s.topics.config.Logger.Warn("skipping records that Kafka has deleted", zap.Stringer("source", p), zap.Int64("from", offset), zap.Int64("to", first))
	default:
		return nil, fmt.Errorf("partition %v: %w, with kafka.Config.SkipDeleted", p, &sheaf.TrimmedError{Position: uint64(offset), First: uint64(first) + 1})
	}
	return s.openAt(ctx, offset, first)
}

// beyondEnd explains why the broker has refused an offset that is not deleted. A deposed leader does that too, so the verdict is final only
// if other brokers confirm the leader.
func (s *source[E]) beyondEnd(ctx context.Context, offset int64, refusal error) error {
	confirmed, _ := s.topics.brokers.list(ctx, manyBrokers) // an error of this topic comes again below
	end, err := s.topics.brokers.offset(ctx, s.log.partition, latest, 0)
	if err != nil || end >= offset {
		return errors.Join(refusal, err)
	}
	short := fmt.Sprintf("partition %v was read to offset %d, but ends at %d", s.log.partition, offset, end)
	if !confirmed {
		return fmt.Errorf("%s, says a broker that may no longer lead it: check that the other brokers can be reached: %w", short, refusal)
	}
	err = fmt.Errorf("%s: Kafka has lost records, or the topic was created again; "+
		"restore them, or let it grow to that offset and miss the records between; then restart the program: %w", short, refusal)
	s.cut.Store(&err)
	return err
}

// openAt returns a reader for a position, which fetches from an offset. That is later if Kafka has deleted records.
func (s *source[E]) openAt(ctx context.Context, position, offset int64) (sheaf.Reader[E], error) {
	f, err := s.topics.brokers.fetcherOf(s.log.partition)
	if err != nil {
		return nil, err
	}
	r := &reader[E]{decode: s.topics.decode, fetcher: f, cursor: &cursor{partition: s.log.partition, next: offset, pieces: make(chan piece, 1)}}
	r.start = s.log.start
	r.atStart = position == s.log.start
	f.add(r.cursor)
	if err := r.await(ctx); err != nil {
		return nil, errors.Join(err, r.Close())
	}
	return r, nil
}
