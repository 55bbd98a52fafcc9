package window_test

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/internal/testkit/slowtest"
	"github.com/sheaf-go/sheaf/window"
)

// The key a is gone when the program changes, so nothing in its state says what was closed.
func TestRaisedGraceClosesNothingAgain(t *testing.T) {
	t.Parallel()
	aggregate := func(w window.Windows) func(*trial, time.Duration) app {
		return func(x *trial, grace time.Duration) app {
			a := x.counting(w)
			a.Grace = grace
			return appOf(a, 0)
		}
	}
	for _, c := range []struct {
		part func(*trial, time.Duration) app
		want []string
	}{
		{aggregate(window.Tumbling(10 * time.Second)), []string{"a 10 20 1", "b 30 40 1", "c 20 30 1"}},
		{aggregate(window.Sessions(5 * time.Second)), []string{"a 11 16 1", "b 31 36 1", "c 25 30 1"}},
		{(*trial).joining, []string{"a alone 0 11", "b alone 0 31", "c alone 0 25"}},
	} {
		try(t, func(x *trial) {
			dir := x.t.TempDir()
			p := x.open(dir, x.complete(c.part(x, 0)), "log")
			p.write("log", event{"a", 11, 0}, event{"b", 31, 0})
			p.stop()
			p = x.open(dir, x.complete(c.part(x, time.Minute)), "log")
			p.write("log", event{"a", 12, 1}, event{"c", 25, 0})
			p.finish()
			x.wantLines(c.want...)
			x.wantRejected(window.ErrLate, 1)
		})
	}
}

func TestWindowsOpenAgainWhenTheTimeIsSetBack(t *testing.T) {
	t.Parallel()
	try(t, func(x *trial) {
		a := x.counting(window.Tumbling(10 * time.Second))
		a.Grace = time.Minute
		p := x.open("", x.complete(appOf(a, 0)), "log")
		p.write("log", event{Key: "wrong", Second: 5000}, event{Key: "wrong", Second: 9000})
		x.must(p.SetTimeBack(x.t.Context(), time.Unix(50, 0)))
		<-time.After(time.Second)
		p.write("log", event{Key: "a", Second: 35})
		p.finish()
		x.wantLines("wrong 5000 5010 1", "wrong 9000 9010 1", "a 30 40 1")
	})
}

// Whatever the sizes before and after, each value has the events of its span, and no span comes twice. With tumbling windows each event counts once.
func TestChangedWindowsHoldWhatTheirSpansSay(t *testing.T) {
	slowtest.Costly(t)
	t.Parallel()
	for seed := range uint64(12) {
		try(t, func(x *trial) {
			r, dir, events := rand.New(rand.NewPCG(seed, 2)), x.t.TempDir(), ascending(seed)[:120]
			sizes, slides, cut := r.Perm(6), seed%4 == 3, 30+r.IntN(60)
			var old window.Windows
			for i, part := range [][]event{events[:cut], events[cut:]} {
				size := time.Duration([]int{4, 6, 10, 20, 30, 60}[sizes[i]]) * time.Second
				w := window.Tumbling(size)
				if slides {
					w = window.Sliding(size, size/2)
				}
				a := x.counting(w)
				a.Replaces, old = old, w
				p := x.open(dir, x.complete(appOf(a, time.Duration(seed%3)*10*time.Second)), "log")
				p.write("log", part[:5]...)
				if p.write("log", part[5:]...); i == 0 {
					p.stop()
				} else {
					p.finish()
				}
			}
			if total := x.checkSpans(events); !slides && total != len(events) {
				t.Errorf("seed %d: the windows have %d of %d events", seed, total, len(events))
			}
			x.wantLetters()
		})
	}
}

// checkSpans returns the number of events in all windows.
func (x *trial) checkSpans(events []event) (total int) {
	seen := map[string]bool{}
	for _, m := range x.lines.All() {
		var key string
		var start, end, n, want int
		_, err := fmt.Sscan(m.Value, &key, &start, &end, &n)
		x.must(err)
		for _, e := range events {
			if e.Key == key && start <= e.Second && e.Second < end {
				want++
			}
		}
		if span := line(key, start, end, 0); n != want || n == 0 || seen[span] {
			x.t.Errorf("the window %q has %d events, came before: %v", m.Value, want, seen[span])
		} else {
			seen[span], total = true, total+n
		}
	}
	return total
}

// Hours beside days are no change of the size, also after a restart.
func TestTwoSizesInOneAppKeepTheirSpans(t *testing.T) {
	t.Parallel()
	try(t, func(x *trial) {
		short, long := x.counting(window.Tumbling(10*time.Second)), x.counting(window.Tumbling(100*time.Second))
		a, dir := appOf(short, 0), x.t.TempDir()
		a = byKey(map[string]app{"short": a, "long": appOf(long, 0), "later": appOf(long, 0)})
		p := x.open(dir, x.complete(a), "log")
		p.write("log", event{Key: "short", Second: 1}, event{Key: "short", Second: 25})
		p.write("log", event{Key: "long", Second: 26})
		p.stop()
		p = x.open(dir, x.complete(a), "log")
		p.write("log", event{Key: "later", Second: 27})
		p.finish()
		x.wantLines("short 0 10 1", "short 20 30 1", "long 0 100 1", "later 0 100 1")
	})
}

// The long windows get their first events only after short ones were closed, and after a restart. Each start has the version that is listed.
func TestFirstSpanOfASizeDoesNotDependOnRestarts(t *testing.T) {
	t.Parallel()
	for _, versions := range [][3]int{{0, 0, 0}, {0, 1, 2}} {
		try(t, func(x *trial) {
			dir, parts := x.t.TempDir(), [][]event{{{"short", 1, 0}, {"short", 25, 0}}, {{"short", 45, 0}}, {{"long", 15, 0}, {"long", 46, 0}}}
			a := x.complete(byKey(map[string]app{
				"short": appOf(x.counting(window.Tumbling(10*time.Second)), 0), "long": appOf(x.counting(window.Tumbling(100*time.Second)), 0),
			}))
			for i, events := range parts {
				a.Version = versions[i]
				p := x.open(dir, a, "log")
				if p.write("log", events...); i < len(parts)-1 {
					p.stop()
				} else {
					p.finish()
				}
			}
			x.wantLines("short 0 10 1", "short 20 30 1", "short 40 50 1", "long 0 100 2")
			x.wantLetters()
		})
	}
}

// The marks travel with the times of the sources, and must not lose their room to these.
func TestSingleAggregateNoticesAnotherSizeAmongManySources(t *testing.T) {
	t.Parallel()
	changeSizeOfOneAggregate(t, 0)
}

func TestSingleAggregateWithATimeoutNoticesAnotherSize(t *testing.T) {
	t.Parallel()
	changeSizeOfOneAggregate(t, time.Minute)
}

func changeSizeOfOneAggregate(t *testing.T, timeout time.Duration) {
	t.Helper()
	try(t, func(x *trial) {
		cfg, ctx := sheaf.Config{Epoch: 100 * time.Millisecond, State: backend.Local(x.t.TempDir())}, x.t.Context()
		cfg.State.VnodeCapacity = 1
		for i, events := range [][]event{{{"gone", 1, 0}, {"open", 15, 0}}, {{"gone", 16, 0}, {"open", 200, 0}}} {
			a := x.counting(window.Tumbling([]time.Duration{10 * time.Second, 100 * time.Second}[i]))
			in, err := sheaf.Open(ctx, cfg, sheaf.App[string, event, window.Open[int]]{
				Name: "one", KeyOf: func(e event) string { return e.Key }, TimeOf: event.time, MinSources: 140,
				Update: a.Update, Wake: a.Wake, Outputs: []sheaf.Outlet{x.out.To(&x.lines)}, TurnTimeout: timeout,
			})
			x.must(err)
			var all sync.WaitGroup
			for n := range 140 {
				all.Go(func() {
					r, err := in.Resumable(ctx, fmt.Sprint("log", n))
					if err == nil {
						err = errors.Join(r.SendBatch(ctx, r.Sealed()+1, events), r.Flush(ctx))
					}
					if err != nil {
						x.t.Error(err)
					}
				})
			}
			all.Wait()
			<-time.After(time.Second)
			x.must(in.Close(ctx))
			<-time.After(time.Minute)
		}
		x.wantLines("gone 0 10 140", "open 10 20 140", "gone 10 100 140")
	})
}
