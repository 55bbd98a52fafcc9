//go:build slow

package kept_test

import (
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/internal/engine/timelinekind"
	"github.com/sheaf-go/sheaf/window"
)

func restores(timeline []sheaf.TimelineEntry) (n int) {
	for _, e := range timeline {
		if e.Kind == timelinekind.Restore {
			n++
		}
	}
	return n
}

func TestErrorUndoesAFlatStateWithoutARestart(t *testing.T) {
	bubble(t, func(s *site) {
		in, err := sheaf.Open(s.within(), s.config(), sheaf.App[string, sale, int]{
			Name:  "accounts",
			KeyOf: func(e sale) string { return e.Shop },
			Update: func(t *sheaf.Turn, cents *int, e sale) error {
				if *cents += e.Cents; *cents < 0 {
					return errRefund
				}
				sheaf.Answer(t, *cents)
				return nil
			},
		})
		s.must(err)
		before := restores(in.Timeline())
		for _, c := range []struct {
			cents, balance int
			err            error
		}{{100, 100, nil}, {-500, 0, errRefund}, {-100, 0, nil}} {
			balance, err := sheaf.Ask[int](s.within(), in, sale{Shop: "ann", Cents: c.cents})
			if balance != c.balance || !errors.Is(err, c.err) {
				s.t.Errorf("after %d cents: got %d and %v, want %d and %v", c.cents, balance, err, c.balance, c.err)
			}
		}
		want(s.t, "restores", restores(in.Timeline()), before)
		s.must(in.Close(s.within()))
	})
}

func TestErrorsCostOneRestartWhileTheyKeepComing(t *testing.T) {
	bubble(t, func(s *site) {
		in := s.open(tills(false))
		s.must(s.send(in, sale{Shop: "a", Cents: 1}))
		before := restores(in.Timeline())
		refuseAfter := func(pause time.Duration, restarts int) {
			s.t.Helper()
			<-time.After(pause)
			s.must(s.send(in, sale{Shop: "a", Cents: 1})) // its seal looks at the clock
			s.wantRejected(s.send(in, sale{Shop: "a", Cents: -1}), "no refunds")
			want(s.t, fmt.Sprint("restarts after ", pause), restores(in.Timeline())-before, restarts)
		}
		refuseAfter(0, 1)
		refuseAfter(50*time.Second, 1)
		refuseAfter(50*time.Second, 1)
		refuseAfter(70*time.Second, 2)
		refuseAfter(110*time.Second, 2) // the time has doubled
		want(s.t, "the sales", s.salesOf(in, "a"), []int{1, 1, 1, 1, 1, 1})
		want(s.t, "panics", in.Status().Counts.Panics, 0)
	})
}

// tape is a large state that counts the bytes of its encodings.
type tape []byte

type tapeCodec struct{ encoded *atomic.Int64 }

func (tapeCodec) ID() string { return "tape" }

func (c tapeCodec) Append(to []byte, state *tape) ([]byte, error) {
	c.encoded.Add(int64(len(*state)))
	return append(to, *state...), nil
}

func (tapeCodec) Decode(from []byte, state *tape) error {
	*state = slices.Clone(from)
	return nil
}

func TestOneErrorCostsNoSquareOfAGrowingState(t *testing.T) {
	bubble(t, func(s *site) {
		var encoded atomic.Int64
		in, err := sheaf.Open(s.within(), s.config(), sheaf.App[string, sale, tape]{
			Name: "tapes", KeyOf: func(e sale) string { return e.Shop }, StateCodec: tapeCodec{&encoded},
			Update: func(_ *sheaf.Turn, state *tape, e sale) error {
				*state = append(*state, "0123456789"...)
				if e.Cents < 0 {
					return errRefund
				}
				return nil
			},
		})
		s.must(err)
		log := salesLog(slices.Repeat([]sale{{Shop: "a", Cents: 1}}, 30_000))
		log[10_000].Cents, log[25_000].Cents = -1, -1
		done, err := in.Attach(s.within(), "sales", log)
		s.must(err)
		s.await(done)
		state, _, err := in.Get(s.within(), "a")
		s.must(err)
		want(s.t, "the bytes of the state", len(state), 10*(len(log)-2))
		if n := encoded.Load(); n > 200<<20 {
			s.t.Errorf("%d MiB were encoded, want far less than the thousands of a copy for each turn", n>>20)
		}
		s.wantRejected(in.Close(s.within()))
	})
}

func TestWindowsBesideABalanceDoNotDeleteIt(t *testing.T) {
	bubble(t, func(s *site) {
		hourly := window.Aggregate[string, sale, int]{
			Windows: window.Tumbling(time.Hour),
			Add:     func(sum *int, e sale) { *sum += e.Cents },
			Close:   func(*sheaf.Turn, string, window.Span, int) {},
		}
		a := tills(false)
		a.TimeOf = sale.time
		a.Update = func(t *sheaf.Turn, state *till, e sale) error {
			state.Sales = append(state.Sales, e.Cents)
			return hourly.Update(t, &state.Windows, e)
		}
		a.Wake = func(t *sheaf.Turn, shop string, state *till) error { return hourly.Wake(t, shop, &state.Windows) }
		in := s.open(a)
		s.read(in, salesLog{{Shop: "a", Cents: 5, Second: 1}, {Shop: "a", Cents: 7, Second: 4000}})
		s.must(in.Flush(s.within()))
		state, _, err := in.Get(s.within(), "a")
		s.must(err)
		want(s.t, "the open windows", len(state.Windows), 0)
		want(s.t, "the sales", state.Sales, []int{5, 7})
	})
}

func TestChecksFirstSparesTheRestart(t *testing.T) {
	bubble(t, func(s *site) {
		a := tills(false)
		a.ChecksFirst = true
		a.Update = func(_ *sheaf.Turn, state *till, e sale) error {
			if e.Cents < 0 {
				return errRefund
			}
			return book(&state.Sales, e, false)
		}
		in := s.open(a)
		before := restores(in.Timeline())
		s.wantRejected(s.send(in, sale{Shop: "a", Cents: 1}, sale{Shop: "a", Cents: -1}))
		want(s.t, "restores", restores(in.Timeline()), before)
		want(s.t, "the sales", s.salesOf(in, "a"), []int{1})
	})
}

func TestErrorWithinInOrderUndoesOnlyItsEvent(t *testing.T) {
	bubble(t, func(s *site) {
		o := window.InOrder[string, sale, []int]{
			Apply: func(_ *sheaf.Turn, sales *[]int, e sale) error { return book(sales, e, false) },
		}
		a := tills(false)
		a.TimeOf = sale.time
		a.Update = func(t *sheaf.Turn, s *till, e sale) error { return o.Update(t, &s.Ordered, e) }
		a.Wake = func(t *sheaf.Turn, k string, s *till) error { return o.Wake(t, k, &s.Ordered) }
		in := s.open(a)
		s.read(in, salesLog{{"a", 3, 30, nil}, {"a", -2, 20, nil}, {"a", 1, 10, nil}})
		s.wantRejected(in.Flush(s.within()), "no refunds")
		state, _, err := in.Get(s.within(), "a")
		s.must(err)
		want(s.t, "the sales", state.Ordered.State, []int{1, 3})
	})
}

func TestErrorOfOneTimerUndoesOnlyThatTimer(t *testing.T) {
	bubble(t, func(s *site) {
		a := tills(false)
		a.Update = func(t *sheaf.Turn, s *till, e sale) error {
			s.Timers.Set(t, fmt.Sprint(e.Second), time.Date(2000, 1, 1, 0, 1, 0, 0, time.UTC))
			return nil
		}
		a.Wake = func(t *sheaf.Turn, _ string, s *till) error {
			for name := range s.Timers.Due(t) {
				s.Sales = append(s.Sales, int(name[0]-'0'))
				if name == "2" {
					s.Timers.Cancel(t, "3")
					return errRefund
				}
			}
			return nil
		}
		in := s.open(a)
		s.must(s.send(in, sale{Shop: "a", Second: 1}, sale{Shop: "a", Second: 2}, sale{Shop: "a", Second: 3}))
		<-time.After(2 * time.Minute)
		want(s.t, "the timers that count", s.salesOf(in, "a"), []int{1, 3})
	})
}
