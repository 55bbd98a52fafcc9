package kafka

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/internal/base/safely"
	"github.com/sheaf-go/sheaf/internal/base/waiting"
	"github.com/sheaf-go/sheaf/internal/codec/lenient"
	"github.com/sheaf-go/sheaf/internal/connector"
)

var errSlowDecoder = errors.New("the decoder of kafka.Open is slow or hangs: check what it calls, such as a schema registry")

// reader unpacks and decodes the pieces of a cursor.
type reader[E any] struct {
	decode   func(*kgo.Record) (E, error)
	fetcher  *fetcher
	cursor   *cursor
	piece    piece         // what is left of it
	records  []*kgo.Record // unpacked and not yet decoded
	spent    bool          // the piece has been returned completely
	endStall func()        // ends the report of piece.stall; nil without one

	// The record that follows the start of the source is its header; see package lenient.
	start   int64
	atStart bool // the engine knows no later position
}

// await takes the next piece. A stall is reported until a piece comes without it.
func (r *reader[E]) await(ctx context.Context) error {
	if r.piece.err != nil {
		return r.piece.err
	}
	if g := r.piece.unsent; g != (gap{}) && r.fetcher.brokers.isEmpty(ctx, r.cursor.partition, g) {
		r.cursor.empty.Store(new(g))
	}
	next, err := r.receive(ctx)
	if err != nil {
		return err
	}
	r.fetcher.wake()
	if !errors.Is(next.stall, r.piece.stall) {
		r.unstall()
		if next.stall != nil {
			r.endStall = waiting.For(ctx, fmt.Errorf("%v waits at offset %d of %d: %w", r.cursor.partition, next.next, next.end, next.stall))
		}
	}
	r.piece, r.spent = next, next.err != nil
	return next.err
}

func (r *reader[E]) unstall() {
	if r.endStall != nil {
		r.endStall()
		r.endStall = nil
	}
}

// receive waits for a piece, which comes about every second even without records. It does not wait for a broker that has lost the lead.
func (r *reader[E]) receive(ctx context.Context) (piece, error) {
	if len(r.cursor.pieces) > 0 {
		return <-r.cursor.pieces, nil
	}
	f, p := r.fetcher, r.cursor.partition
	look, end := time.NewTicker(lookEvery), func() {}
	defer func() { look.Stop(); end() }()
	for reported := false; ; {
		select {
		case next := <-r.cursor.pieces:
			return next, nil
		case <-f.brokers.life.Done():
			return piece{}, errClosed
		case <-ctx.Done():
			return piece{}, ctx.Err()
		case <-look.C:
		}
		if _, err := f.leads(p); err != nil {
			return piece{err: f.explain(p, err)}, nil
		}
		if !reported && f.overdue() {
			reported, end = true, waiting.For(ctx, f.explain(p, errNoAnswer))
		}
	}
}

func (r *reader[E]) Read(ctx context.Context, events []E, positions []uint64) (n int, err error) {
	if r.spent {
		if err := r.await(ctx); err != nil {
			return 0, err
		}
	}
	p := &r.piece
	for len(r.records) == 0 && p.packed.left() {
		if r.records, err = p.packed.unpack(ctx, r.fetcher.decompressor); err != nil {
			return 0, r.fetcher.explain(r.cursor.partition, err)
		}
	}
	if n, err = r.decodeInto(ctx, events, positions); err != nil || len(r.records) > 0 || p.packed.left() {
		return n, err
	}
	r.spent, r.records, p.packed = true, nil, packed{}
	r.atStart = r.atStart && p.next <= r.start
	if n > 0 && positions[n-1] == uint64(p.next) && p.caughtUp.IsZero() {
		return n, nil
	}
	return n, &sheaf.Progress{Position: uint64(p.next), CaughtUp: p.caughtUp}
}

func (r *reader[E]) decodeInto(ctx context.Context, events []E, positions []uint64) (n int, err error) {
	if len(r.records) == 0 {
		return 0, nil
	}
	defer waiting.For(ctx, errSlowDecoder)()
	var headers []kgo.RecordHeader
	for ; n < len(events) && len(r.records) > 0; n++ {
		if err := ctx.Err(); err != nil {
			return n, err
		}
		record := r.records[0]
		r.records, positions[n], record.Context = r.records[1:], uint64(record.Offset)+1, ctx
		if r.atStart {
			record.Context = lenient.AsHeader(ctx)
			r.atStart = false
		}
		// A decoder may cut a prefix off the value, or remove a header.
		headers = append(headers[:0], record.Headers...)
		key, value := record.Key, record.Value
		if events[n], err = safely.Call("the decoder", r.decode, record); err != nil {
			return n, undecodable(&kgo.Record{Key: key, Value: value, Headers: headers}, positions[n], err)
		}
	}
	return n, nil
}

func undecodable(record *kgo.Record, position uint64, why error) error {
	e := &sheaf.UndecodableError{Position: position, Data: bytes.Clone(record.Value), Key: bytes.Clone(record.Key), Err: why}
	for _, h := range record.Headers {
		e.Headers = append(e.Headers, sheaf.Header{Name: strings.Clone(h.Key), Value: bytes.Clone(h.Value)})
	}
	return e
}

// End implements [sheaf.Ender].
func (r *reader[E]) End() uint64 { return uint64(max(r.piece.end, r.piece.next)) }

func (r *reader[E]) Close() error {
	r.unstall()
	r.fetcher.remove(r.cursor)
	return nil
}

var _ connector.BadRecordPasser = (*reader[int])(nil)

// PassesBadRecords tells Sheaf that no failure of this reader is the fault of one event.
func (*reader[E]) PassesBadRecords() {}

// GivesFreshEvents tells Sheaf that it need not copy the events.
func (*reader[E]) GivesFreshEvents() {}
