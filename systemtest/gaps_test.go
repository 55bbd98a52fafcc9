//go:build slow

package systemtest_test

import (
	"context"
	"errors"
	"io"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf"
)

// topic is a log whose entries have gaps between their positions, as those of Kafka, NATS and databases have.
type topic struct {
	positions []uint64
	trimmed   atomic.Uint64 // the log has lost the events up to here
}

func (*topic) Log() string { return "topic" }

func (p *topic) Open(_ context.Context, position uint64) (sheaf.Reader[event], error) {
	if lost := p.trimmed.Load(); position < lost {
		return nil, &sheaf.TrimmedError{Position: position, First: lost + 1}
	}
	next, found := slices.BinarySearch(p.positions, position)
	if found {
		next++
	}
	return &topicReader{p.positions, next}, nil
}

type topicReader struct {
	positions []uint64
	next      int
}

func (r *topicReader) Read(ctx context.Context, events []event, positions []uint64) (int, error) {
	select {
	case <-ctx.Done():
		return 0, ctx.Err()
	case <-time.After(time.Millisecond):
	}
	n := copy(positions[:min(50, len(positions))], r.positions[r.next:])
	for i := range n {
		events[i] = event{Key: string(rune('a' + positions[i]%7)), Add: int64(positions[i])}
	}
	if r.next += n; n == 0 {
		return 0, io.EOF
	}
	return n, nil
}

func (r *topicReader) End() uint64 { return r.positions[len(r.positions)-1] }

func (*topicReader) Close() error { return nil }

// newTopic returns a topic of many entries with small gaps, and a few that no single batch spans.
func newTopic() (p *topic, sum int64) {
	p = &topic{}
	for i, at := 0, uint64(0); i < 5000; i++ {
		at += 1 + uint64(i%4)
		if i%1000 == 999 {
			at += 1 << 30
		}
		p.positions, sum = append(p.positions, at), sum+int64(at)
	}
	return p, sum
}

// TestPositionsOfASourceMayHaveGaps: each event counts once, also when the process is killed again and again.
func TestPositionsOfASourceMayHaveGaps(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T, s *store) {
		p, want := newTopic()
		for range 5 {
			in := s.open(small(), tallies())
			attach(t, in, "s", p)
			quiet(25 * time.Millisecond)
			if st := in.Status().Sources; len(st) > 0 && st[0].End != p.positions[len(p.positions)-1] {
				t.Errorf("got the end %d, want %d", st[0].End, p.positions[len(p.positions)-1])
			}
			s.crash(in)
		}
		in := s.open(small(), tallies())
		ended(t, in, attach(t, in, "s", p))
		if got := sum(live(t, in)); got != want {
			t.Errorf("the positions add up to %d, want %d", got, want)
		}
		closeAll(t, in)
	})
}

// TestTrimmedLogIsAProblem: the log no longer has the events that follow the sealed ones.
func TestTrimmedLogIsAProblem(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T, s *store) {
		p, _ := newTopic()
		p.trimmed.Store(17)
		in := s.open(small(), tallies())
		attach(t, in, "s", p)
		quiet(time.Second)
		trimmed, ok := errors.AsType[*sheaf.TrimmedError](problem(t, in, "read source s"))
		if !ok || trimmed.First != 18 {
			t.Errorf("got the problem %v, want a TrimmedError with the first position 18", trimmed)
		}
		p.trimmed.Store(0) // somebody restores the log
		quiet(time.Second)
		healthy(t, in)
		closeAll(t, in)
	})
}
