package sheaftest

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/internal/base/safely"
)

// Source checks a source whose log holds at least n events. It reads the first n several times, with one reader at a time, and fails
// the test unless
//
//   - Log returns the same name of 1 to 255 bytes every time,
//   - Read returns at least one event or an error, and positions are above 0 and grow,
//   - a reader begins after the position that Open got, and returns the same events at the same positions, in batches of any size,
//   - Read returns within five seconds of the end of its context.
//
// Give the log different events, and more bytes than the reader's buffers hold. The last check needs a reader that waits, so n should
// be the number of all events. Each reader has one minute. Source runs in real time, unless it is called in a bubble of
// [testing/synctest].
func Source[E any](t *testing.T, source sheaf.Source[E], n int) {
	t.Helper()
	if err := checkSource(t.Context(), source, n); err != nil {
		t.Fatalf("source %q: %v", source.Log(), err)
	}
}

const (
	readerTime = time.Minute            // for a reader, from Open to Close
	readerWait = 100 * time.Millisecond // for which Read waits at the end of the log
	readerStop = 5 * time.Second        // for a call whose context has ended
)

// logged is an event of a source.
type logged struct {
	position uint64
	was      string // snapshot of the event when Read returned
}

func checkSource[E any](ctx context.Context, source sheaf.Source[E], n int) error {
	name := source.Log()
	switch {
	case n < 1:
		return fmt.Errorf("check %d events: want at least 1", n)
	case name == "" || len(name) > 255:
		return fmt.Errorf("the name of the log has %d bytes, want 1 to 255", len(name))
	}
	all, err := readLog(ctx, source, 0, n, 1)
	if err != nil {
		return err
	}
	if err := readAgain(ctx, source, 0, all, 256); err != nil {
		return err
	}
	for _, i := range slices.Compact([]int{max(n-2, 0), (n - 1) / 2, 0}) {
		if err := readAgain(ctx, source, all[i].position, all[i+1:], 7); err != nil {
			return err
		}
	}
	if now := source.Log(); now != name {
		return fmt.Errorf("the name of the log changed from %q to %q", name, now)
	}
	return withReader(ctx, source, all[n-1].position, interrupt[E])
}

// readAgain checks that the events behind a position are the wanted ones.
func readAgain[E any](ctx context.Context, source sheaf.Source[E], from uint64, want []logged, batch int) error {
	got, err := readLog(ctx, source, from, len(want), batch)
	for i, e := range got {
		if w := want[i]; e.position != w.position || e.was != w.was {
			return fmt.Errorf("opened again at %d, it has %s at position %d instead of %s at position %d", from, e.was, e.position, w.was, w.position)
		}
	}
	return err
}

// readLog reads n events behind a position.
func readLog[E any](ctx context.Context, source sheaf.Source[E], from uint64, n, batch int) ([]logged, error) {
	var got []logged
	err := withReader(ctx, source, from, func(ctx context.Context, r *checkedReader[E]) error {
		for len(got) < n {
			more, err := r.read(ctx, min(batch, n-len(got)))
			if got = append(got, more...); err != nil && (len(got) < n || !isEnd(err)) {
				return fmt.Errorf("read after %d of %d events: %w", len(got), n, err)
			}
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	return got, nil
}

func isEnd(err error) bool { return err == io.EOF } //nolint:errorlint // only io.EOF itself ends a source

// withReader opens a reader, uses it and closes it. A reader that ignores its context is left behind with its goroutine.
func withReader[E any](ctx context.Context, source sheaf.Source[E], from uint64, use func(context.Context, *checkedReader[E]) error) (err error) {
	ctx, cancel := context.WithTimeout(ctx, readerTime)
	defer cancel()
	done := make(chan error, 1)
	go func() {
		done <- safely.Do("the source", func() (err error) {
			r, err := source.Open(ctx, from)
			if err != nil {
				return err
			}
			defer func() {
				cancel() // Close may wait for goroutines that end with the context
				if closed := r.Close(); !errors.Is(closed, context.Canceled) {
					err = errors.Join(err, closed)
				}
			}()
			return use(ctx, &checkedReader[E]{r, from, cancel})
		})
	}()
	select {
	case err = <-done:
	case <-ctx.Done():
		select {
		case err = <-done:
		case <-time.After(readerStop):
			err = fmt.Errorf("a call has not returned %v after its context ended", readerStop)
		}
	}
	if err != nil {
		return fmt.Errorf("opened at %d: %w", from, err)
	}
	return nil
}

// checkedReader calls a reader as an instance does, and checks each result.
type checkedReader[E any] struct {
	reader sheaf.Reader[E]
	last   uint64 // position of the last event
	cancel context.CancelFunc
}

func (r *checkedReader[E]) read(ctx context.Context, batch int) (got []logged, err error) {
	events, positions := make([]E, batch), make([]uint64, batch)
	for i := range positions {
		positions[i] = r.last + uint64(i) + 1
	}
	n, err := r.reader.Read(ctx, events, positions)
	if n < 0 || n > batch || n == 0 && err == nil {
		return nil, fmt.Errorf("the reader returned %d events, want 1 to %d or an error", n, batch)
	}
	for i, e := range events[:n] {
		if positions[i] <= r.last {
			return nil, fmt.Errorf("position %d follows %d, want positions that grow", positions[i], r.last)
		}
		r.last = positions[i]
		got = append(got, logged{r.last, snapshot(e)})
	}
	if p, is := errors.AsType[*sheaf.Progress](err); is {
		r.last, err = max(r.last, p.Position), ctx.Err()
	} else if bad, is := errors.AsType[*sheaf.UndecodableError](err); is {
		if bad.Position <= r.last {
			return nil, fmt.Errorf("the undecodable record at %d follows %d, want positions that grow", bad.Position, r.last)
		}
		r.last, err = bad.Position, nil
	}
	return got, err
}

// interrupt ends the context of a Read that waits.
func interrupt[E any](ctx context.Context, r *checkedReader[E]) error {
	defer time.AfterFunc(readerWait, r.cancel).Stop()
	got, err := r.read(ctx, 1)
	for len(got) == 0 && err == nil {
		got, err = r.read(ctx, 1)
	}
	if isEnd(err) || ctx.Err() != nil {
		return nil
	}
	return err
}
