package mirror

import (
	"context"
	"slices"

	"github.com/sheaf-go/sheaf/internal/mirror/mapping"
)

// This file gathers rows for statements, since each statement costs a round trip. A step writes or deletes each row
// once at most, so the order of the batches does not matter.

// batch has the rows of one target.
type batch struct {
	args  []any
	bytes int
}

const (
	mostRows      = 128
	mostArguments = 32_000 // SQLite's limit is a little higher
	mostBytes     = 1 << 20
)

// chunkOf returns how many of some rows the next statement takes. It is a power of two, so few texts are prepared.
func chunkOf(rows, width int) int {
	n := mostRows
	for n > rows || n*width > mostArguments {
		n /= 2
	}
	return n
}

func (s *step) putRow(ctx context.Context, x ownedItem) error {
	to := target{x.Table, upserts}
	if s.at.IsBare {
		to.verb = inserts
	}
	b := s.batchOf(to)
	first := len(b.args)

	args, err := appendKey(b.args, x.Table, x.owner, x.Row)
	if err != nil {
		return err
	}
	if args, err = x.Table.AppendValues(args, x.Value); err != nil {
		return err
	}
	if err := s.forgetCut(ctx, x.Table, args[first:]); err != nil {
		return err
	}
	b.args = args
	b.bytes += len(x.Value)
	return s.flushIfFull(ctx, to, b)
}

func (s *step) deleteRow(ctx context.Context, name rowName) error {
	key, err := appendKey(nil, name.table, name.owner, []byte(name.row))
	if err != nil {
		return err
	}
	if err := s.forgetCut(ctx, name.table, key); err != nil {
		return err
	}
	return s.add(ctx, target{name.table, deletes}, withoutTenant(key)...)
}

func withoutTenant(key []any) []any { return slices.Concat(key[:1], key[2:]) }

// appendKey appends the fixed columns of a row, each short enough for an index.
func appendKey(dst []any, t *mapping.Table, owner string, row []byte) ([]any, error) {
	first := len(dst)
	dst, err := t.AppendKey(dst, owner, row)
	for i := first; i < len(dst); i++ {
		if text, isText := dst[i].(string); isText && len(text) > longestKey {
			dst[i] = short(text)
		}
	}
	return dst, err
}

func (s *step) batchOf(t target) *batch {
	b := s.batches[t]
	if b == nil {
		b = new(batch)
		s.batches[t] = b
	}
	return b
}

func (s *step) add(ctx context.Context, t target, row ...any) error {
	b := s.batchOf(t)
	b.args = append(b.args, row...)
	return s.flushIfFull(ctx, t, b)
}

func (s *step) flushIfFull(ctx context.Context, t target, b *batch) error {
	if len(b.args) < mostRows*t.width() && b.bytes < mostBytes {
		return nil
	}
	return s.flush(ctx, t, b)
}

func (s *step) flushAll(ctx context.Context) error {
	for t, b := range s.batches {
		if err := s.flush(ctx, t, b); err != nil {
			return err
		}
	}
	return nil
}

func (s *step) flush(ctx context.Context, t target, b *batch) error {
	write := s.write
	if s.isCareful && t.table != nil && t.verb != deletes {
		write = s.writeCarefully
	}
	width := t.width()
	for rest := b.args; len(rest) > 0; {
		n := width * chunkOf(len(rest)/width, width)
		if err := write(ctx, t, rest[:n]); err != nil {
			return err
		}
		rest = rest[n:]
	}
	clear(b.args)
	*b = batch{args: b.args[:0]}
	return nil
}

// write runs the statement of a target.
//
// SQLite writes the page of each index whose column an update sets, even to the same value. So a first statement sets
// the other columns of the rows that differ. The second then finds only those with a change in an index.
func (s *step) write(ctx context.Context, t target, args []any) error {
	rows := len(args) / t.width()
	if t.verb == upserts && s.unindexed[t.table] != nil {
		result, err := s.tx.ExecContext(ctx, s.textOf(target{t.table, touches}, rows), args...)
		if err != nil {
			return err
		}
		if differing, err := result.RowsAffected(); err != nil || differing == 0 {
			return err
		}
	}
	_, err := s.tx.ExecContext(ctx, s.textOf(t, rows), args...)
	return err
}
