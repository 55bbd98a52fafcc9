package window_test

import (
	"fmt"
	"math"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/window"
)

func TestFailedWindowCostsOnlyItself(t *testing.T) {
	t.Parallel()
	try(t, func(x *trial) {
		a, passes := x.counting(window.Tumbling(10*time.Second)), atomic.Bool{}
		report := a.Close
		a.Close = func(t *sheaf.Turn, key string, w window.Span, n int) {
			switch report(t, key, w, n); w.Start.Unix() {
			case 10:
				x.out.Emit(t, strings.Repeat("x", 2<<20))
			case 20:
				if !passes.Swap(true) {
					panic("only once")
				}
			case 50, 60, 70, 80: // enough for careful turns, in the last wake-up
				panic("broken")
			}
		}
		x.start(appOf(a, time.Minute))
		for second := 5; second < 100; second += 10 {
			x.Send(event{Key: "a", Second: second})
		}
		x.step()
		x.want("a 0 10 1", "a 20 30 1", "a 30 40 1", "a 40 50 1", "a 90 100 1")
		x.wantLetters("00:00:20Z is dropped: it panicked: emit",
			"00:01:00Z is", "00:01:10Z is", "00:01:20Z is", "00:01:30Z is")
	})
}

func TestFailedRunningResultCostsOnlyItself(t *testing.T) {
	t.Parallel()
	try(t, func(x *trial) {
		a := x.counting(window.Tumbling(10 * time.Second))
		a.Running = func(t *sheaf.Turn, _ string, _ window.Span, n int) {
			if x.out.Emit(t, fmt.Sprint("so far ", n)); n == 2 {
				panic("broken")
			}
		}
		x.start(appOf(a, 0))
		x.step(event{Key: "a", Second: 1}, event{Key: "a", Second: 2}, event{Key: "a", Second: 3})
		x.want("so far 1", "so far 3", "a 0 10 3")
		x.wantLetters("a running result of the window")
	})
}

func TestFailedEventOfAJoinCostsOnlyItself(t *testing.T) {
	t.Parallel()
	try(t, func(x *trial) {
		j := window.Join[string, int, int]{
			Within: time.Second, Match: func(*sheaf.Turn, string, int, int) {},
			LeftAlone: func(t *sheaf.Turn, _ string, n int) { x.out.Emit(t, fmt.Sprint(6/n)) },
		}
		x.start(app{
			Update: func(t *sheaf.Turn, s *state, e event) error { return j.Left(t, &s.Sides, e.Side) },
			Wake:   func(t *sheaf.Turn, key string, s *state) error { return j.Wake(t, key, &s.Sides) },
		})
		x.step(event{"a", 1, 1}, event{"a", 1, 0}, event{"a", 1, 2}, event{"a", 9, 3})
		x.want("6", "3", "2")
		x.wantLetters("the left event of 1970-01-01T00:00:01Z")
	})
}

// ringing sets five timers for each event, of which two fail, and deletes the key with the last one.
func (x *trial) ringing() (func(*sheaf.Turn, *diary, event) error, func(*sheaf.Turn, string, *diary) error) {
	return func(t *sheaf.Turn, d *diary, e event) error {
			for i, name := range []string{"a", "b panics", "c", "d refuses", "e"} {
				d.Timers.Set(t, name, t.Now().Add(time.Duration(1+i*e.Side)*time.Second))
			}
			return nil
		}, func(t *sheaf.Turn, key string, d *diary) error {
			for name := range d.Timers.Due(t) {
				switch x.out.Emit(t, key+" "+name); name {
				case "b panics":
					panic("broken")
				case "d refuses":
					return errOdd
				case "e":
					t.Delete()
				}
			}
			return nil
		}
}

func TestFailedTimerCostsOnlyItself(t *testing.T) {
	t.Parallel()
	for _, inOrder := range []bool{false, true} {
		try(t, func(x *trial) {
			set, ring := x.ringing()
			a := app{
				Update: func(t *sheaf.Turn, s *state, e event) error { return set(t, &s.Ordered.State, e) },
				Wake:   func(t *sheaf.Turn, key string, s *state) error { return ring(t, key, &s.Ordered.State) },
			}
			if inOrder {
				a = ordered(window.InOrder[string, event, diary]{Apply: set, Woken: ring})
			}
			x.start(a)
			x.step(event{"together", 1, 0}, event{"apart", 1, 1}, event{"last", 100, 1})
			x.want("together a", "together c", "together e", "apart a", "apart c", "apart e", "last a", "last c", "last e")
			x.wantLetters(`together at 1970-01-01T00:00:02Z: timer "b panics"`, `together at 1970-01-01T00:00:02Z: timer "d refuses"`,
				`apart at 1970-01-01T00:00:03Z: timer "b panics"`, `apart at 1970-01-01T00:00:05Z: timer "d refuses"`,
				`last at 1970-01-01T00:01:41Z: timer "b panics"`, `last at 1970-01-01T00:01:41Z: timer "d refuses"`)
		})
	}
}

func TestFailedEventThatWaitedCostsOnlyItself(t *testing.T) {
	t.Parallel()
	try(t, func(x *trial) {
		expiry := window.Expiry[string, event, sums]{
			After: time.Minute,
			Apply: func(t *sheaf.Turn, s *sums, e event) error {
				if s.Count.Add(t, window.Tumbling(time.Hour), 1); e.Side == 1 {
					panic("broken")
				}
				if e.Side == 2 {
					s.Seen = time.Date(10_000, 1, 1, 0, 0, 0, 0, time.UTC) // cannot be stored
				}
				return nil
			},
			Expired: func(t *sheaf.Turn, key string, s sums) {
				x.out.Emit(t, fmt.Sprint(key, " ", 12/(s.Count.Sum(t.Now(), window.Tumbling(time.Hour))-1)))
			},
		}
		p := x.open("", x.complete(withSums(expiry)), "log")
		p.write("log", event{"a", 1, 0}, event{"a", 2, 1}, event{"a", 3, 2}, event{"a", 4, 0}, event{"b", 5, 0})
		p.write("log", event{"b", 100, 0}, event{"b", 101, 0}, event{"b", 102, 0})
		p.finish()
		x.wantLines("a 12", "b 6")
		x.wantLetters("broken", "cannot be stored", "divide by zero")
	})
}

func TestEventThatFailsAfterAStepOfItsOwnCostsOnlyItself(t *testing.T) {
	t.Parallel()
	try(t, func(x *trial) {
		p := x.open("", x.complete(ordered(window.InOrder[string, event, diary]{Apply: func(t *sheaf.Turn, d *diary, e event) error {
			d.Timers.Set(t, "now", t.Now())
			for range d.Timers.Due(t) {
				x.out.Emit(t, fmt.Sprint(e.Second))
			}
			if t.Delete(); e.Second == 2 {
				panic("broken")
			}
			return nil
		}})), "log")
		p.write("log", event{"a", 1, 0}, event{"a", 2, 0}, event{"a", 3, 0})
		p.finish()
		x.wantLines("1", "3")
		x.wantRefused([]event{{"a", 2, 0}})
	})
}

// Together the events take longer than the time-out, and one never returns.
func TestEachWaitingEventHasItsOwnTimeout(t *testing.T) {
	t.Parallel()
	try(t, func(x *trial) {
		never := make(chan struct{})
		defer close(never)
		a := x.complete(ordered(window.InOrder[string, event, diary]{Apply: func(t *sheaf.Turn, _ *diary, e event) error {
			if <-time.After(600 * time.Millisecond); e.Second == 4 {
				<-never
			}
			x.out.Emit(t, fmt.Sprint(e.Second))
			t.Delete()
			return nil
		}}))
		a.TurnTimeout = time.Second
		p := x.open("", a, "log")
		p.write("log", event{"a", 1, 0}, event{"a", 2, 0}, event{"a", 3, 0}, event{"a", 4, 0}, event{"a", 5, 0})
		<-time.After(time.Minute)
		p.finish()
		x.wantLines("1", "2", "3", "5")
		x.wantRejected(sheaf.ErrTurnTimeout, 1)
	})
}

func TestLongestDurationsDoNotOverflow(t *testing.T) {
	t.Parallel()
	const forever = time.Duration(math.MaxInt64)
	for want, part := range map[string]func(*trial) app{
		"a 2": func(x *trial) app { return x.expiring(forever) },
		"a 0 9223372036 2": func(x *trial) app {
			a := x.counting(window.Tumbling(forever))
			a.Grace = forever
			return appOf(a, 0)
		},
		"a 1 9223372136 2": func(x *trial) app { return appOf(x.counting(window.Sessions(forever)), forever) },
		"a pair 1 100":     func(x *trial) app { return x.joiningWithin(forever, forever) },
		"at the end true": func(x *trial) app {
			return app{
				Update: func(t *sheaf.Turn, s *state, _ event) error { s.Timers.Set(t, "far", time.Unix(1<<62, 0)); return nil },
				Wake: func(t *sheaf.Turn, _ string, _ *state) error {
					x.out.Emit(t, fmt.Sprint("at the end ", t.Ending()))
					t.Delete()
					return nil
				},
			}
		},
	} {
		try(t, func(x *trial) {
			p := x.open("", x.complete(part(x)), "log")
			p.write("log", event{"a", 1, 0})
			p.write("log", event{"a", 100, 1})
			p.finish()
			x.wantLines(want)
		})
	}
}
