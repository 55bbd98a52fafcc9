//go:build slow

package systemtest_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf"
)

// hanging is an app whose turns block for the key "bad" if their event adds nothing, and for its wake-ups. Once they go on, they do all that a turn can.
type hanging struct {
	tallyApp
	letters
	free  chan struct{}
	calls atomic.Int64 // that have blocked

	mu      sync.Mutex // guards emitted
	emitted []string
}

func newHanging(t *testing.T) *hanging {
	h, out := &hanging{tallyApp: tallies(), free: make(chan struct{})}, sheaf.NewOutput[string]("out")
	t.Cleanup(h.release)
	hang := func(turn *sheaf.Turn, sum *int64) {
		h.calls.Add(1)
		*sum += 1000
		<-h.free
		*sum += 1000
		out.Emit(turn, sheaf.KeyOf[string](turn))
		sheaf.Send(turn, event{Key: "ghost", Add: 1})
		sheaf.Answer(turn, *sum)
		if turn.Delete(); turn.Position()%2 == 0 {
			panic("late")
		}
	}
	h.TurnTimeout, h.Sends, h.DeadLetter = 2*time.Second, true, h.take
	h.Outputs = []sheaf.Outlet{out.To(sheaf.SinkFunc[string](func(_ context.Context, m sheaf.Messages[string]) error {
		h.mu.Lock()
		defer h.mu.Unlock()
		for _, x := range m.All {
			h.emitted = append(h.emitted, x.Value)
		}
		return nil
	}))}
	h.Update = func(turn *sheaf.Turn, sum *int64, e event) error {
		switch {
		case e.Key == "send":
			sheaf.Send(turn, event{Key: "bad"})
		case e.Key == "wake":
			turn.WakeAt(turn.Now())
		case e.Key == "bad" && e.Add == 0:
			hang(turn, sum)
		}
		*sum += e.Add
		return nil
	}
	h.Wake = func(turn *sheaf.Turn, _ string, sum *int64) error { hang(turn, sum); return nil }
	return h
}

func (h *hanging) release() {
	select {
	case <-h.free:
	default:
		close(h.free)
	}
}

func TestTurnThatTimesOutIsRejectedAndNeverCounts(t *testing.T) {
	t.Parallel()
	for _, input := range []string{"source", "producer"} {
		for _, cause := range []string{"bad", "send", "wake"} {
			for _, here := range []int{0, 1} {
				t.Run(fmt.Sprint(cause, " of a ", input, " at member ", here), func(t *testing.T) {
					t.Parallel()
					virtually(t, func(t *testing.T, c *virtualCluster) {
						h := newHanging(t)
						all := []*tallyInstance{c.joins("n0", h.tallyApp), c.joins("n1", h.tallyApp)}
						in, events := all[here], slices.Concat(repeated(100), []event{{Key: "bad", Add: 1}, {Key: cause}, {Key: "bad", Add: 1}}, repeated(100))
						if input == "producer" {
							send(t, producer(t, in, "p"), events...)
						} else if _, err := in.Attach(t.Context(), "s", scripted(events)); err != nil {
							t.Fatal(err)
						}
						eventually(t, "a turn blocks", func() bool { return h.calls.Load() > 0 })
						p := producer(t, in, "web")
						send(t, p, repeated(10)...)
						if err := p.Flush(inTime(t)); err != nil {
							t.Fatal(err)
						}
						h.release()
						quiet(5 * time.Second)
						flush(t, in)
						want := map[string]int64{cause: 0}
						for _, e := range slices.Concat(events, repeated(10)) {
							want[e.Key] += e.Add
						}
						wantTallies(t, "all but the turn that blocked", live(t, in), want)
						if got := h.rejected(); len(got) != 1 || !errors.Is(got[0].Err, sheaf.ErrTurnTimeout) || h.calls.Load() != 1 || len(h.emitted) > 0 {
							t.Errorf("%d calls have blocked and emitted %v, and the hook got %v", h.calls.Load(), h.emitted, got)
						}
						healthy(t, all[0])
						healthy(t, all[1])
					})
				})
			}
		}
	}
}

func TestCallerOfATurnThatTimesOutIsRefused(t *testing.T) {
	t.Parallel()
	virtually(t, func(t *testing.T, c *virtualCluster) {
		h := newHanging(t)
		for i, in := range []*tallyInstance{c.joins("n0", h.tallyApp), c.joins("n1", h.tallyApp)} {
			_, err := sheaf.Ask[int64](inTime(t), producer(t, in, fmt.Sprint("p", i)), event{Key: "bad"})
			if _, refused := errors.AsType[*sheaf.RefusedError](err); !refused || !errors.Is(err, sheaf.ErrTurnTimeout) {
				t.Errorf("member %d: got %v, want a refusal for the time-out", i, err)
			}
		}
	})
}

// All updates of a key block, and it has a backlog. It costs three time-outs, and later takes events again.
func TestKeyThatAlwaysTimesOutIsBarredForAWhile(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T, s *store) {
		h := newHanging(t)
		in := s.open(small(), h.tallyApp)
		p := producer(t, in, "p")
		send(t, p, slices.Concat([]event{{Key: "bad", Add: 1}}, slices.Repeat([]event{{Key: "bad"}}, 1000), repeated(10))...)
		if err := p.Flush(inTime(t)); err != nil || h.calls.Load() != 3 || len(h.rejected()) != 1000 {
			t.Fatalf("%d calls have blocked, and %d events are rejected: %v", h.calls.Load(), len(h.rejected()), err)
		}
		quiet(20*h.TurnTimeout + time.Second)
		send(t, p, event{Key: "bad", Add: 1})
		flush(t, p)
		if got := live(t, in); got["bad"] != 2 || len(got) != 11 {
			t.Errorf("got %v, want the first and the last event of the key", got)
		}
	})
}

// A repair makes the vnode apply its unsealed events again, among them those that have timed out.
func TestReplayOfATimeOutBarsNoKey(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T, s *store) {
		h, cfg := newHanging(t), small()
		cfg.Epoch = time.Hour
		in := s.open(cfg, h.tallyApp)
		attach(t, in, "s", &script{events: repeated(1), live: true})
		p := producer(t, in, "p")
		send(t, p, event{Key: "bad"}, event{Key: "bad"}, event{Key: "bad", Add: 1})
		quiet(4 * h.TurnTimeout)
		check(t, in.SkipEvent(t.Context(), "s", 100))
		flush(t, p)
		if got := live(t, in)["bad"]; got != 1 || h.calls.Load() != 2 {
			t.Errorf("got %d after %d time-outs, want the third event counted after two; rejected: %v", got, h.calls.Load(), h.rejected())
		}
	})
}

// The time-out is for one turn, not for a batch. And a turn that blocks does not keep its instance from ending.
func TestTurnTimeoutSparesSlowTurnsAndLetsTheInstanceEnd(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T, s *store) {
		h := newHanging(t)
		update := h.Update
		h.Update = func(turn *sheaf.Turn, sum *int64, e event) error {
			quiet(h.TurnTimeout - time.Millisecond)
			return update(turn, sum, e)
		}
		in := s.open(small(), h.tallyApp)
		p := producer(t, in, "p")
		send(t, p, slices.Repeat([]event{{Key: "k", Add: 1}}, 20)...)
		flush(t, p)
		wantTallies(t, "slow turns", live(t, in), map[string]int64{"k": 20})
		send(t, p, event{Key: "bad"})
		eventually(t, "a turn blocks", func() bool { return h.calls.Load() > 0 })
		abort(in)
		select {
		case <-in.Done():
		case <-inTime(t).Done():
			t.Error("the instance does not end")
		}
	})
}

func TestTurnTimeoutIsChecked(t *testing.T) {
	t.Parallel()
	for _, timeout := range []time.Duration{-time.Second, 5} {
		app := tallies()
		app.TurnTimeout = timeout
		_, err := sheaf.Open(t.Context(), small(), app)
		if wrong, is := errors.AsType[*sheaf.AppError](err); !is || wrong.Field != "TurnTimeout" {
			t.Errorf("%v: got %v", timeout, err)
		}
	}
}
