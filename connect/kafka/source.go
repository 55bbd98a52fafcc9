package kafka

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"sync/atomic"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"go.uber.org/zap"

	"github.com/sheaf-go/sheaf"
)

// source is a partition. It is no [sheaf.Ender]: Sheaf would take its End as the word that it is caught up, also while the broker is away.
type source[E any] struct {
	partition
	topics *Topics[E]
	cut    atomic.Pointer[error] // the partition has lost its end; this stays, since other records will get the same offsets
}

// Open returns once the broker has answered the first fetch.
func (s *source[E]) Open(ctx context.Context, position uint64) (sheaf.Reader[E], error) {
	if err := s.cut.Load(); err != nil {
		return nil, *err
	}
	r, err := s.openAt(ctx, int64(position))
	if !errors.Is(err, kerr.OffsetOutOfRange) {
		return r, err
	}
	first, failed := s.topics.brokers.offset(ctx, s.partition, earliest)
	switch {
	case failed != nil:
		return nil, fmt.Errorf("%w; ask for its first offset: %w", err, failed)
	case first <= int64(position):
		return nil, s.beyondEnd(ctx, int64(position), err)
	case position == 0:
	case s.topics.config.SkipDeleted:
		s.topics.config.Logger.Warn("skipping records that Kafka has deleted",
			zap.Stringer("source", s.partition), zap.Uint64("from", position), zap.Int64("to", first))
	default:
		return nil, fmt.Errorf("partition %v: %w, with kafka.Config.SkipDeleted", s.partition, &sheaf.TrimmedError{Position: position, First: uint64(first) + 1})
	}
	return s.openAt(ctx, first)
}

// beyondEnd explains why the broker has refused an offset that is not deleted.
func (s *source[E]) beyondEnd(ctx context.Context, offset int64, refusal error) error {
	end, err := s.topics.brokers.offset(ctx, s.partition, latest)
	if err != nil || end >= offset {
		return errors.Join(refusal, err)
	}
	err = fmt.Errorf("partition %v was read to offset %d, but ends at %d: Kafka has lost records; "+
		"restore them, or let it grow to that offset and miss the records between; then restart the program: %w", s.partition, offset, end, refusal)
	s.cut.Store(&err)
	return err
}

func (s *source[E]) openAt(ctx context.Context, offset int64) (sheaf.Reader[E], error) {
	f, err := s.topics.brokers.fetcherOf(s.partition)
	if err != nil {
		return nil, err
	}
	r := &reader[E]{decode: s.topics.decode, fetcher: f, cursor: &cursor{partition: s.partition, next: offset, pieces: make(chan piece, 1)}}
	f.add(r.cursor)
	if err := r.await(ctx); err != nil {
		f.remove(r.cursor)
		return nil, err
	}
	return r, nil
}

// reader decodes the pieces of a cursor.
type reader[E any] struct {
	decode  func(*kgo.Record) (E, error)
	fetcher *fetcher
	cursor  *cursor
	piece   piece // what is left of it
	spent   bool
}

// await takes the next piece.
func (r *reader[E]) await(ctx context.Context) error {
	if r.piece.err != nil {
		return r.piece.err
	}
	select {
	case r.piece = <-r.cursor.pieces:
		r.spent = r.piece.err != nil
		r.fetcher.wake()
		return r.piece.err
	case <-r.fetcher.brokers.life.Done():
		return errClosed
	case <-ctx.Done():
		return ctx.Err()
	}
}

func (r *reader[E]) Read(ctx context.Context, events []E, positions []uint64) (n int, err error) {
	if r.spent {
		if err := r.await(ctx); err != nil {
			return 0, err
		}
	}
	p := &r.piece
	for ; n < len(events) && len(p.records) > 0; n++ {
		record := p.records[0]
		p.records, positions[n] = p.records[1:], uint64(record.Offset)+1
		if events[n], err = r.event(record); err != nil {
			return n, &sheaf.UndecodableError{Position: positions[n], Data: bytes.Clone(record.Value), Err: err}
		}
	}
	if len(p.records) > 0 {
		return n, nil
	}
	r.spent, p.records = true, nil
	if n > 0 && positions[n-1] == uint64(p.next) && p.caughtUp.IsZero() {
		return n, nil
	}
	return n, &sheaf.Progress{Position: uint64(p.next), CaughtUp: p.caughtUp}
}

func (r *reader[E]) event(record *kgo.Record) (_ E, err error) {
	defer func() {
		if x := recover(); x != nil {
			err = fmt.Errorf("the decoder panicked: %v", x)
		}
	}()
	return r.decode(record)
}

// End implements [sheaf.Ender].
func (r *reader[E]) End() uint64 { return uint64(max(r.piece.end, r.piece.next)) }

func (r *reader[E]) Close() error {
	r.fetcher.remove(r.cursor)
	return nil
}

// PassesBadRecords tells Sheaf that no failure of this reader is the fault of one event.
func (*reader[E]) PassesBadRecords() {}
