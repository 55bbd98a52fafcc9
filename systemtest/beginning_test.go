//go:build slow

package systemtest_test

import (
	"context"
	"errors"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"go.uber.org/zap"
	"go.uber.org/zap/zaptest/observer"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/internal/connector"
)

func TestNoStoreBeginsBesideASinkWithAPosition(t *testing.T) {
	bubble(t, func(t *testing.T, s *store) {
		sink := new(serialRows)
		s.readUpTo(small(), copying(sink), 10)

		lost := newStore(t)
		for range 2 {
			_, err := lost.tryOpen(small(), copying(sink))
			e, is := errors.AsType[*sheaf.PositionError](err)
			if !is || !errors.Is(err, backend.ErrEmpty) || e.Output != "serials" || e.Stored != sink.last {
				t.Fatalf("got %v, want an empty store and the position %v", err, sink.last)
			}
			if left := lost.keys(""); len(left) > 0 {
				t.Fatalf("the refusal has left %v", left)
			}
		}

		// The remedy for a store that is meant to be new.
		sink.rows = nil
		sink.last = sheaf.MessagePosition{}
		lost.readUpTo(small(), copying(sink), 10)
		sink.wantEachOnce(t, 10)
	})
}

// asked is a sink with a function that tells its position.
type asked struct {
	sheaf.SinkFunc[string]
	tell func(context.Context) (sheaf.MessagePosition, error)
}

func (a asked) Resume(ctx context.Context, _ string) (sheaf.MessagePosition, error) {
	return a.tell(ctx)
}

func TestSlowSinkIsAwaitedBeforeAStoreBegins(t *testing.T) {
	bubble(t, func(t *testing.T, s *store) {
		var position sheaf.MessagePosition
		var open atomic.Int64
		slow := func(context.Context) (sheaf.MessagePosition, error) {
			defer open.Add(-1)
			if open.Add(1) > 1 {
				t.Error("the sink is asked twice at once")
			}
			quiet(30 * time.Second)
			return position, nil
		}
		in := s.open(small(), copying(asked{refuseAll, slow}))
		quiet(time.Minute)
		abort(in)

		position = sheaf.MessagePosition{Epoch: 7, N: 1}
		_, err := newStore(t).tryOpen(small(), copying(asked{refuseAll, slow}))
		wantError(t, "the start on a lost volume", err, backend.ErrEmpty)
	})
}

func TestNoStoreBeginsBesideASilentSink(t *testing.T) {
	bubble(t, func(t *testing.T, s *store) {
		silent := func(ctx context.Context) (sheaf.MessagePosition, error) {
			<-ctx.Done()
			return sheaf.MessagePosition{}, ctx.Err()
		}
		core, logged := observer.New(zap.WarnLevel)
		cfg := small()
		cfg.Log = zap.New(core)
		_, err := s.tryOpen(cfg, copying(asked{refuseAll, silent}))
		if err == nil || !strings.Contains(err.Error(), `output "serials" has not told`) || len(s.keys("")) > 0 {
			t.Errorf("got %v and the objects %v, want a refusal that leaves nothing", err, s.keys(""))
		}
		if logged.FilterMessageSnippet("the start waits").Len() != 1 {
			t.Errorf("got the log %v, want one warning", logged.All())
		}
	})
}

func TestFailingSinkDoesNotStopAFirstStart(t *testing.T) {
	bubble(t, func(_ *testing.T, s *store) {
		down := func(context.Context) (sheaf.MessagePosition, error) {
			return sheaf.MessagePosition{}, errors.New("connection refused")
		}
		s.sealOne(s.open(small(), copying(asked{refuseAll, down})))
	})
}

func TestPositionFromAStoreThatHasJustBegunIsNoMistake(t *testing.T) {
	bubble(t, func(t *testing.T, s *store) {
		sink := new(serialRows)
		runFirst := sync.OnceFunc(func() { s.readUpTo(small(), copying(sink), 10) })
		late := func(ctx context.Context) (sheaf.MessagePosition, error) {
			runFirst()
			return sink.Resume(ctx, "serials")
		}
		wantTallies(t, "the second", live(t, s.open(small(), copying(asked{refuseAll, late}))), talliesUpTo(10))
	})
}

func TestPositionOfAnotherAppInASharedSinkIsNoMistake(t *testing.T) {
	bubble(t, func(_ *testing.T, s *store) {
		byApp := func(ctx context.Context) (sheaf.MessagePosition, error) {
			if connector.AppOf(ctx).Name == tallies().Name {
				return sheaf.MessagePosition{}, nil
			}
			return sheaf.MessagePosition{Epoch: 7, N: 1}, nil
		}
		s.open(small(), copying(asked{refuseAll, byApp}))
	})
}

func TestOnlyTheFirstStartLogsWhereItsStoreBegins(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	core, logged := observer.New(zap.InfoLevel)
	for range 2 {
		cfg := sheaf.Config{State: backend.Local(dir), Log: zap.New(core)}
		closeAll(t, valueOf(sheaf.Open(t.Context(), cfg, tallies()))(t))
	}
	lines := logged.FilterMessage("a new store begins").All()
	if len(lines) != 1 || lines[0].ContextMap()["place"] != dir {
		t.Errorf("got %v, want one line with %s", lines, dir)
	}
}

func TestNewcomersWithOneTypoBeginNoStore(t *testing.T) {
	virtually(t, func(t *testing.T, c *virtualCluster) {
		c.net.Disturb(100*time.Millisecond, 0)
		in := c.newcomers("n0")[0]
		c.s.sealOne(in)
		quiet(5 * time.Second)

		typo := newStore(t)
		for range 2 {
			var opens sync.WaitGroup
			for _, id := range []string{"n1", "n2"} {
				cfg := elastic("mem://", id)
				cfg.State.Cluster.Listen = addressOf(id)
				cfg.Membership = c.roster.Membership(0)
				opens.Go(func() {
					member, err := sheaf.Open(c.on(t.Context(), typo.objects), cfg, tallies())
					if err == nil {
						abortAtEnd(t, member)
					}
					if !errors.As(err, new(*sheaf.OtherStoreError)) {
						t.Errorf("%s: got %v, want an OtherStoreError", id, err)
					}
				})
			}
			opens.Wait()
			quiet(time.Minute)
		}
		if term := typo.opened().Newest.Term; term != 0 {
			t.Errorf("the mistyped store has term %d", term)
		}
		c.s.sealOne(in)
	})
}

func refuseAll(context.Context, sheaf.Messages[string]) error {
	return errors.New("the database is down")
}
