//go:build slow

package systemtest_test

import (
	"context"
	"fmt"
	"io"
	"sync/atomic"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf"
)

// dropping is a source whose first Open fails.
type dropping struct {
	*script
	err    error
	failed atomic.Bool
}

func (d *dropping) Open(ctx context.Context, at uint64) (sheaf.Reader[event], error) {
	if !d.failed.Swap(true) {
		return nil, d.err
	}
	return d.script.Open(ctx, at)
}

// TestOnlyEOFItselfEndsASource: a connection that is dropped gives errors that wrap io.EOF, or io.EOF itself while it is opened.
func TestOnlyEOFItselfEndsASource(t *testing.T) {
	t.Parallel()
	const n = 100
	dropped := fmt.Errorf("get the next page: %w", io.EOF)
	dropsAt := func(position uint64) *script {
		var failed atomic.Bool
		return &script{events: repeated(n), chunk: 10, fail: func(at uint64) error {
			if at == position && !failed.Swap(true) {
				return dropped
			}
			return nil
		}}
	}
	for name, source := range map[string]sheaf.Source[event]{
		"Read wraps it":                       dropsAt(40),
		"Read wraps it behind the last event": dropsAt(n),
		"Open wraps it":                       &dropping{script: scripted(repeated(n)), err: dropped},
		"Open returns it":                     &dropping{script: scripted(repeated(n)), err: io.EOF},
	} {
		t.Run(name, func(t *testing.T) {
			bubble(t, func(t *testing.T, s *store) {
				sink := &inbox{}
				in := s.open(small(), tallies(sink))
				done := attach(t, in, "s", source)
				wantError(t, "the problem", problem(t, in, "read source s"), io.EOF)
				ended(t, in, done)
				healthy(t, in)
				closeAll(t, in)
				if got := sink.last(t).Value.Sum; got != n {
					t.Errorf("%d events count, want %d", got, n)
				}
			})
		})
	}
}

func TestProblemOfAQuietSourceEnds(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T, s *store) {
		in := s.open(small(), tallies())
		attach(t, in, "s", &dropping{script: &script{live: true}, err: io.EOF})
		wantError(t, "the problem", problem(t, in, "read source s"), io.EOF)
		healthy(t, in)
	})
}

// TestMemberClosesWhileItCatchesUp: its vnodes hold events that a dead member read. It has taken the source over, and is not so far yet.
func TestMemberClosesWhileItCatchesUp(t *testing.T) {
	t.Parallel()
	virtually(t, func(t *testing.T, c *virtualCluster) {
		c.epoch = time.Minute
		members := c.newcomers("n1", "n2")
		quiet(5 * time.Second)
		attach(t, members[0], "s", &script{events: repeated(100), live: true})
		attach(t, members[1], "s", &script{events: repeated(100), live: true, chunk: 1, every: 100 * time.Millisecond})
		quiet(time.Second)
		c.net.Crash(addressOf("n1"))
		abort(members[0])
		eventually(t, "the other member reads", func() bool { return hasRead(members[1]) > 0 })
		if read := hasRead(members[1]); read == 100 {
			t.Fatal("the events were sealed before the crash")
		}
		closeAll(t, members[1])
	})
}
