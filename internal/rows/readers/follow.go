package readers

import (
	"context"
	"errors"
	"iter"
	"time"

	"github.com/sheaf-go/sheaf/internal/rows"
)

// ErrGap is entity.ErrGap.
var ErrGap = errors.New("the log does not continue this cursor")

// advance is what follows a cursor.
type advance struct {
	Part
	next  rows.Cursor
	atEnd bool // the log had no later row
	bytes int  // of the leaves that the rows keep in memory
}

// Follow yields the rows of a log after a cursor, or with an empty one from its oldest row, and then
// waits for more. After [ErrGap] it begins again at the oldest row. Any other error ends it.
func (rs *Readers) Follow(ctx context.Context, of Name, cursor string) iter.Seq2[Part, error] {
	return func(yield func(Part, error) bool) {
		var after *rows.Cursor
		if parsed, valid := rows.ParseCursor(cursor); valid {
			after = &parsed
		} else if cursor != "" && !yield(Part{}, ErrGap) {
			return
		}
		t := rs.join(of)
		defer t.leave()
		if stalled, wanted := ctx.Value(stallKey{}).(func()); wanted {
			defer t.onStall(stalled)()
		}

		for {
			err := t.followFrom(ctx, after, yield)
			if err == nil || !yield(Part{}, err) || err != ErrGap {
				return
			}
			after = nil
		}
	}
}

type startKey struct{}

// WithStart returns a context whose follower calls a function if it begins at the oldest row, and the
// log has none. Whoever resumes it needs that cursor: the empty one would skip what is trimmed meanwhile.
func WithStart(ctx context.Context, start func(cursor string)) context.Context {
	return context.WithValue(ctx, startKey{}, start)
}

// followFrom returns nil once yield has had enough. A nil cursor stands for the oldest row.
func (t *tail) followFrom(ctx context.Context, after *rows.Cursor, yield func(Part, error) bool) error {
	// A follower catches up with reads of its own. So it gets no row that was gone when it began.
	began := t.readsSoFar()
	a, err := t.read(ctx, after)
	if err == nil && after == nil && len(a.Rows) == 0 {
		if start, wanted := ctx.Value(startKey{}).(func(string)); wanted {
			start(a.next.String())
		}
	}

	for err == nil {
		if len(a.Rows) > 0 && !yield(a.Part, nil) {
			return nil
		}
		if a.atEnd {
			a, err = t.await(ctx, a.next, began)
		} else {
			a, err = t.read(ctx, new(a.next))
		}
	}
	return err
}

// read returns what follows a cursor now.
func (t *tail) read(ctx context.Context, after *rows.Cursor) (advance, error) {
	a, err := t.readOnce(ctx, after)
	if err != ErrGap {
		return a, err
	}

	// The cursor may come from a new owner, of which this member has yet to learn.
	if err := t.readers.owners.CatchUp(ctx); err != nil {
		return a, err
	}
	return t.readOnce(ctx, after)
}

func (t *tail) readOnce(ctx context.Context, after *rows.Cursor) (a advance, err error) {
	r := rows.Request{Collection: t.name.Collection, Leaves: mostLeaves}
	if after != nil {
		r.Span.From = rows.IntKey(after.Row + 1)
	}
	stall := time.AfterFunc(Patience, t.tellStall)
	b, err := t.readers.owners.Rows(ctx, t.name.Key, r, false)
	stall.Stop()
	if err != nil {
		return a, err
	}
	if after != nil && !b.Log.Continues(*after) {
		return a, ErrGap
	}

	a.Part = Part{b.Rows(&r.Span), b.Log}
	for _, leaf := range b.Leaves {
		a.bytes += len(leaf)
	}
	last := b.Log.Last // which may be deleted
	if b.More && len(a.Rows) > 0 {
		last = rows.IntOf(a.Rows[len(a.Rows)-1].Key)
	}
	a.next = b.Log.CursorOf(last)
	a.atEnd = last == b.Log.Last
	return a, nil
}
