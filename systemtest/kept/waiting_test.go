//go:build slow

package kept_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/window"
)

func TestFaultWaitsAtItsKeyForAFix(t *testing.T) {
	bubble(t, func(s *site) {
		log := salesLog{{Shop: "a", Cents: 1}, {Shop: "a"}, {Shop: "b", Cents: 5}, {Shop: "a", Cents: 3}}
		in := s.open(tills(true))
		s.read(in, log)
		want(s.t, "the sales of the key with the bug", s.salesOf(in, "a"), []int{1})
		want(s.t, "those of another", s.salesOf(in, "b"), []int{5})
		want(s.t, "what waits", in.Status().Kept.Waiting, 2)
		s.wantText(problems(in), `event 2 of sales for key "a" was rejected: it panicked: the bug`)
		s.wantText(problems(in), "(at helpers_test.go:")

		// A service that flushes again and again is told once. A job is told in each run.
		s.wantRejected(in.Flush(s.within()), "waits for a fix", "the bug")
		s.must(in.Flush(s.within()))
		s.wantRejected(in.Close(s.within()), "wait for a fix: 2")
		s.wantRejected(s.open(tills(true)).Close(s.within()), "wait for a fix: 2", "the bug")

		in = s.open(tills(false))
		want(s.t, "the first read after the fix", s.salesOf(in, "a"), []int{1, 0, 3})
		s.must(in.Close(s.within()))
		in = s.open(tills(true))
		want(s.t, "a later run", s.salesOf(in, "a"), []int{1, 0, 3})
		want(s.t, "its problems", problems(in), "")
	})
}

func TestFaultThatPassesHealsWithoutADeploy(t *testing.T) {
	bubble(t, func(s *site) {
		var isMended atomic.Bool
		var tries atomic.Int32
		a := tills(true)
		a.Update = func(_ *sheaf.Turn, state *till, e sale) error {
			tries.Add(1)
			return book(&state.Sales, e, !isMended.Load())
		}
		in := s.open(a)
		s.wantRejected(s.send(in, sale{Shop: "a"}, sale{Shop: "a", Cents: 2}))

		// The pauses grow, and a try in vain commits nothing.
		<-time.After(time.Second)
		epoch := in.Status().Epoch
		<-time.After(10 * time.Minute)
		want(s.t, "the epoch", in.Status().Epoch, epoch)
		if n := tries.Load(); n < 20 || n > 60 {
			s.t.Errorf("got %d tries in ten minutes, want two each 32 s", n)
		}

		isMended.Store(true)
		<-time.After(33 * time.Second)
		want(s.t, "the sales", s.salesOf(in, "a"), []int{0, 2})
		want(s.t, "the problems", problems(in), "")
	})
}

func TestCallerPassesUnlessItsProducerHasWorkInTheLine(t *testing.T) {
	bubble(t, func(s *site) {
		in := s.open(tills(true))
		p, err := in.Producer(s.within(), "web")
		s.must(err)
		_, err = p.SendBatch(s.within(), []sale{{Shop: "a"}})
		s.must(err)
		s.wantRejected(p.Flush(s.within()))

		_, err = sheaf.Ask[int](s.within(), p, sale{Shop: "a", Cents: 1})
		s.wantText(fmt.Sprint(err), "an earlier event of this producer waits")
		_, err = sheaf.Ask[int](s.within(), in, sale{Shop: "a", Cents: 2})
		s.must(err)

		// A caller hears of its own fault, so that does not wait.
		_, err = sheaf.Ask[int](s.within(), in, sale{Shop: "b"})
		s.wantText(fmt.Sprint(err), "the bug")
		want(s.t, "the sales", s.salesOf(in, "a"), []int{2})
		want(s.t, "what waits", in.Status().Kept.Waiting, 1)
	})
}

// expiring cancels an order after three minutes by the machine's clock, unless a second sale pays it.
func expiring(s *site, hasBug bool) app {
	a := tills(hasBug)
	a.Outputs = []sheaf.Outlet{lines.To(s)}
	a.Update = func(t *sheaf.Turn, state *till, e sale) error {
		if t.Existed() {
			lines.Emit(t, e.Shop+" is paid")
			t.Delete()
		} else {
			t.WakeAt(t.Now().Add(3 * time.Minute))
		}
		return book(&state.Sales, e, hasBug)
	}
	a.Wake = func(t *sheaf.Turn, shop string, _ *till) error {
		lines.Emit(t, shop+" has expired")
		t.Delete()
		return nil
	}
	return a
}

func TestTimerKeepsItsPlaceInTheLine(t *testing.T) {
	for name, c := range map[string]struct {
		order, payment int // cents; 0 meets the bug
		after          time.Duration
		want           string
	}{
		"no expiry overtakes a payment":           {1, 0, time.Minute, "a is paid"},
		"nor one that a waiting order sets":       {0, 1, time.Minute, "a is paid"},
		"and no late payment overtakes an expiry": {0, 1, 4 * time.Minute, "a has expired, a has expired"},
	} {
		t.Run(name, func(t *testing.T) {
			bubble(t, func(s *site) {
				in := s.open(expiring(s, true))
				_ = s.send(in, sale{Shop: "a", Cents: c.order})
				<-time.After(c.after)
				s.must(s.send(in, sale{Shop: "b", Cents: 1}, sale{Shop: "b", Cents: 1})) // an idle app's time stands
				_ = s.send(in, sale{Shop: "a", Cents: c.payment})
				<-time.After(10 * time.Minute)
				s.wantRejected(in.Close(s.within()))
				want(s.t, "before the fix", s.lines(), "b is paid")

				in = s.open(expiring(s, false))
				<-time.After(time.Second)
				s.must(in.Close(s.within()))
				want(s.t, "after it", s.lines(), "b is paid, "+c.want)
			})
		})
	}
}

// windowed sums up the cents of each ten seconds.
func windowed(out sheaf.Outlet, hasBug bool) app {
	sums := window.Aggregate[string, sale, int]{
		Windows: window.Tumbling(10 * time.Second),
		Add: func(sum *int, e sale) {
			_ = book(new([]int), e, hasBug)
			*sum += e.Cents
		},
		Close: func(t *sheaf.Turn, shop string, w window.Span, sum int) {
			lines.Emit(t, fmt.Sprint(shop, " ", w.Start.Unix(), " ", sum))
		},
	}
	a := tills(hasBug)
	a.TimeOf, a.Outputs = sale.time, []sheaf.Outlet{out}
	a.Update = func(t *sheaf.Turn, s *till, e sale) error { return sums.Update(t, &s.Windows, e) }
	a.Wake = func(t *sheaf.Turn, k string, s *till) error { return sums.Wake(t, k, &s.Windows) }
	return a
}

var windowSales = salesLog{{"a", 0, 11, nil}, {"a", 2, 12, nil}, {"b", 7, 13, nil}, {"a", 4, 25, nil}}

func TestJobThatClosesAtOnceEmitsTheHealedWindows(t *testing.T) {
	bubble(t, func(s *site) {
		in := s.open(windowed(lines.To(s), true))
		s.read(in, windowSales)
		s.wantRejected(in.Close(s.within()))
		want(s.t, "before the fix", s.lines(), "b 10 7")
		s.must(s.open(windowed(lines.To(s), false)).Close(s.within()))
		want(s.t, "after it", s.lines(), "b 10 7, a 10 2, a 20 4")
	})
}

func TestWatermarkOfAFeedWaitsForTheFix(t *testing.T) {
	bubble(t, func(s *site) {
		first := s.open(windowed(lines.ToFeed(), true))
		s.read(first, windowSales)

		// The second app sums up the windows of all shops.
		other := newSite(s.t)
		second := other.open(windowed(lines.To(other), false))
		sums := lines.FromStore(s.config().State)
		done, err := second.Follow(s.within(), "sums", sheaf.MapFeed(sums, func(line string) sale {
			e := sale{}
			_, _ = fmt.Sscan(line, &e.Shop, &e.Second, &e.Cents)
			return sale{Shop: "all", Second: e.Second + 9, Cents: e.Cents}
		}).UntilEnd())
		s.must(err)
		<-time.After(time.Minute)
		s.wantRejected(first.Close(s.within()))
		want(s.t, "before the fix", other.lines(), "")

		s.must(s.open(windowed(lines.ToFeed(), false)).Close(s.within()))
		s.await(done)
		s.must(second.Close(s.within()))
		want(s.t, "after it", other.lines(), "all 10 9, all 20 4")
	})
}

func TestWatermarkThatWaitsForAFixCostsNoEpochs(t *testing.T) {
	for name, follows := range map[string]bool{"by events": false, "following the sources": true} {
		t.Run(name, func(t *testing.T) {
			bubble(t, func(s *site) {
				sending := func(hasBug bool) app {
					a := windowed(lines.To(s), hasBug)
					a.Sends, a.FollowSources = true, follows
					return a
				}
				in := s.open(sending(true))
				s.read(in, windowSales)
				<-time.After(time.Second)
				epoch := in.Status().Epoch
				<-time.After(time.Minute)
				want(s.t, "the epoch", in.Status().Epoch, epoch)
				s.wantRejected(in.Close(s.within()))
				want(s.t, "before the fix", s.lines(), "")

				s.must(s.open(sending(false)).Close(s.within()))
				want(s.t, "windows after it", strings.Count(s.lines(), ",")+1, 3)
			})
		})
	}
}

func TestTimeOutGetsOneTryForEachStart(t *testing.T) {
	bubble(t, func(s *site) {
		blocks, unblock := context.WithCancel(s.t.Context())
		defer unblock()
		var tries atomic.Int32
		a := tills(false)
		a.TurnTimeout = time.Second
		a.Update = func(_ *sheaf.Turn, state *till, e sale) error {
			if e.Cents == 0 && tries.Add(1) <= 2 {
				<-blocks.Done()
			}
			return book(&state.Sales, e, false)
		}
		for run := int32(1); run <= 2; run++ {
			in := s.open(a)
			if run == 1 {
				s.wantRejected(s.send(in, sale{Shop: "a"}, sale{Shop: "a", Cents: 2}), "given up")
			}
			<-time.After(5 * time.Minute)
			want(s.t, "tries", tries.Load(), run)
			s.wantRejected(in.Close(s.within()), "given up")
		}
		want(s.t, "the sales", s.salesOf(s.open(a), "a"), []int{0, 2})
	})
}

func TestManyTimeOutsThatWaitStallAStartOnlyOnce(t *testing.T) {
	bubble(t, func(s *site) {
		blocks, unblock := context.WithCancel(s.t.Context())
		defer unblock()
		a := tills(false)
		a.TurnTimeout = 2 * time.Second
		a.Update = func(_ *sheaf.Turn, state *till, e sale) error {
			if e.Cents == 0 {
				<-blocks.Done()
			}
			return book(&state.Sales, e, false)
		}
		log := salesLog{{Shop: "healthy", Cents: 1}}
		for i := range 40 {
			log = append(log, sale{Shop: fmt.Sprint(i)})
		}
		in := s.open(a)
		s.read(in, log)
		s.wantRejected(in.Close(s.within()))

		began := time.Now()
		in = s.open(a)
		want(s.t, "the sales of a healthy key", s.salesOf(in, "healthy"), []int{1})
		if took := time.Since(began); took > 5*time.Second {
			s.t.Errorf("the first read took %v, want about one time-out", took)
		}
		s.wantRejected(in.Close(s.within()))

		in = s.open(tills(false))
		s.must(in.Flush(s.within()))
		want(s.t, "what waits after the fix", in.Status().Kept.Waiting, 0)
	})
}

func TestPanicOfTimeOfWaitsAtTheKey(t *testing.T) {
	bubble(t, func(s *site) {
		a := tills(false)
		a.TimeOf = func(e sale) time.Time { return time.Unix(int64(100/e.Cents), 0) }
		var log salesLog
		for i := range 100 {
			log = append(log, sale{Shop: fmt.Sprint(i)})
		}
		in := s.open(a)
		s.read(in, append(log, sale{Shop: "b", Cents: 1}))
		want(s.t, "another key", s.salesOf(in, "b"), []int{1})
		want(s.t, "what waits", in.Status().Kept.Waiting, 100)
		if n := in.Status().Counts.Panics; n > 12 {
			s.t.Errorf("got %d restarts, want six for each vnode", n)
		}
	})
}

func TestReleaseThatWouldMisreadWaitingEventsIsRefused(t *testing.T) {
	bubble(t, func(s *site) {
		in := s.open(tills(true))
		_ = s.send(in, sale{Shop: "a"})
		_ = in.Close(s.within())

		type renamed struct {
			Shop   string
			Amount int
		}
		verdict, err := sheaf.Check(s.within(), s.config(), sheaf.App[string, renamed, till]{
			Name: "tills", Version: 1, KeyOf: func(e renamed) string { return e.Shop },
			Update: func(*sheaf.Turn, *till, renamed) error { return nil },
		})
		s.must(err)
		if _, is := errors.AsType[*backend.TypeError](verdict.Refusal); !is {
			s.t.Fatalf("got %v, want a *backend.TypeError", verdict.Refusal)
		}
		s.wantText(verdict.Refusal.Error(), "Cents", "wait for a fix", "drop-pending")
	})
}
