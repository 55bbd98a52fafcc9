package window_test

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/zap"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/sheaftest"
	"github.com/sheaf-go/sheaf/window"
)

// event is at a second, which may be before 1970.
type event struct {
	Key    string
	Second int
	Side   int
}

func (e event) time() time.Time { return time.Unix(int64(e.Second), 0) }

// state has a field for each subject, since the compiler builds the engine again for each type.
type state struct {
	Open     window.Open[int]
	Longer   window.Open[int]
	Sides    window.Sides[int, int]
	Expiring window.Expiring[int]
	Timers   window.Timers
	Ordered  window.Ordered[event, diary]
	Rolling  window.Expiring[sums]
	Balance  int
}

type app = sheaf.App[string, event, state]

// trial runs an app in a cluster of two, and collects its lines and its rejected events.
type trial struct {
	*sheaftest.Cluster[string, event, state]
	t          *testing.T
	out        *sheaf.Output[string]
	late       *sheaf.Output[event]
	lines      sheaftest.Sink[string]
	lateEvents sheaftest.Sink[event]
	mu         sync.Mutex // guards rejected
	rejected   []error
	letters    sheaftest.Sink[sheaf.DeadLetter[event]]
	log        *zap.Logger // of a process; nil for the default
}

func try(t *testing.T, test func(*trial)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		test(&trial{t: t, out: sheaf.NewOutput[string]("lines"), late: sheaf.NewOutput[event]("late")})
	})
}

func (x *trial) start(a app) { x.Cluster = sheaftest.NewCluster(x.t, x.complete(a), 2) }

func (x *trial) complete(a app) app {
	a.Name, a.KeyOf, a.TimeOf = "trial", func(e event) string { return e.Key }, event.time
	a.RejectTo = sheaf.NewOutput[sheaf.DeadLetter[event]]("dead")
	a.Outputs = []sheaf.Outlet{x.out.To(&x.lines), x.late.To(&x.lateEvents), a.RejectTo.To(&x.letters)}
	a.DeadLetter = func(r sheaf.Rejected[event]) {
		x.mu.Lock()
		defer x.mu.Unlock()
		x.rejected = append(x.rejected, r.Err)
	}
	return a
}

// sendWithCrashes sends events in parts, between which members crash.
func (x *trial) sendWithCrashes(events []event) {
	for i, some := range slices.Collect(slices.Chunk(events, len(events)/3+1)) {
		x.Send(some...)
		<-time.After(time.Duration(i) * 40 * time.Millisecond)
		x.Crash(i % 2)
		x.Start(i % 2)
	}
}

// step sends events, and waits until the wake-ups of their time are sealed.
func (x *trial) step(events ...event) {
	x.Send(events...)
	x.States()
	<-time.After(time.Second)
}

// want ends the input, and compares the lines in any order. No key may be left.
func (x *trial) want(want ...string) {
	x.t.Helper()
	x.End()
	if left := x.States(); len(left) > 0 {
		x.t.Errorf("keys are left: %v", left)
	}
	x.wantLines(want...)
}

func (x *trial) wantLines(want ...string) {
	x.t.Helper()
	var got []string
	for _, m := range x.lines.All() {
		got = append(got, m.Value)
	}
	slices.Sort(got)
	want = slices.Sorted(slices.Values(want)) // a copy, since parallel tests share the lines that they want
	if !slices.Equal(got, want) || len(want) == 0 {
		x.t.Errorf("got  %q\nwant %q", got, want)
	}
}

func (x *trial) wantRejected(why error, n int) {
	x.t.Helper()
	x.mu.Lock()
	defer x.mu.Unlock()
	if len(x.rejected) != n || n > 0 && !errors.Is(x.rejected[0], why) {
		x.t.Errorf("rejected for %v, want %d times %v", x.rejected, n, why)
	}
}

// disorder is how much older than the newest one an event of shuffled may be.
const disorder = 20 * time.Second

func shuffled(seed uint64) (all []event) {
	r := rand.New(rand.NewPCG(seed, 0))
	for i := range 300 {
		all = append(all, event{Key: fmt.Sprint("k", r.IntN(4)), Second: 3*i - 400 - r.IntN(20), Side: r.IntN(2)})
	}
	return all
}

func line(key string, start, end, n int) string { return fmt.Sprint(key, " ", start, " ", end, " ", n) }

func (x *trial) counting(w window.Windows) window.Aggregate[string, event, int] {
	return window.Aggregate[string, event, int]{
		Windows: w, Add: func(n *int, _ event) { *n++ }, Merge: func(n *int, more int) { *n += more },
		Close: func(t *sheaf.Turn, key string, w window.Span, n int) {
			x.out.Emit(t, line(key, int(w.Start.Unix()), int(w.End.Unix()), n))
		},
	}
}

func appOf(a window.Aggregate[string, event, int], lateness time.Duration) app {
	return app{
		Lateness: lateness,
		Update:   func(t *sheaf.Turn, s *state, e event) error { return a.Update(t, &s.Open, e) },
		Wake:     func(t *sheaf.Turn, key string, s *state) error { return a.Wake(t, key, &s.Open) },
	}
}

// byKey gives each key its own app.
func byKey(apps map[string]app) app {
	return app{
		Update: func(t *sheaf.Turn, s *state, e event) error { return apps[e.Key].Update(t, s, e) },
		Wake:   func(t *sheaf.Turn, key string, s *state) error { return apps[key].Wake(t, key, s) },
	}
}

// secondsByKey returns the sorted seconds of each key's events.
func secondsByKey(events []event) map[string][]int {
	all := map[string][]int{}
	for _, e := range events {
		all[e.Key] = append(all[e.Key], e.Second)
		slices.Sort(all[e.Key])
	}
	return all
}

func plainWindows(events []event, size, step, offset int) (lines []string) {
	for key, seconds := range secondsByKey(events) {
		for start := offset - 1000*step; start < 1000; start += step {
			from, _ := slices.BinarySearch(seconds, start)
			if to, _ := slices.BinarySearch(seconds, start+size); to > from {
				lines = append(lines, line(key, start, start+size, to-from))
			}
		}
	}
	return lines
}

// plainSessions returns the key, the first second, the end and the number of events of each session.
func plainSessions(events []event, gap int) (lines []string) {
	for key, seconds := range secondsByKey(events) {
		first := 0
		for i, second := range seconds {
			if i == len(seconds)-1 || seconds[i+1] >= second+gap {
				lines, first = append(lines, line(key, seconds[first], second+gap, i+1-first)), i+1
			}
		}
	}
	return lines
}

func TestWindowsAreThoseOfAPlainProgram(t *testing.T) {
	events := shuffled(1)
	for name, c := range map[string]struct {
		windows window.Windows
		want    []string
	}{
		"tumbling": {window.Tumbling(time.Minute), plainWindows(events, 60, 60, 0)},
		"offset":   {window.Tumbling(time.Minute).Offset(-7 * time.Second), plainWindows(events, 60, 60, -7)},
		"sliding":  {window.Sliding(time.Minute, 25*time.Second), plainWindows(events, 60, 25, 0)},
		"many":     {window.Sliding(5*time.Minute, 2*time.Second), plainWindows(events, 300, 2, 0)}, // more than the last wake-ups of a key
		"sessions": {window.Sessions(12 * time.Second), plainSessions(events, 12)},
	} {
		for _, grace := range []time.Duration{0, disorder} {
			t.Run(fmt.Sprint(name, " ", grace), func(t *testing.T) {
				t.Parallel()
				try(t, func(x *trial) {
					a := x.counting(c.windows)
					a.Grace = grace
					x.start(appOf(a, disorder-grace))
					x.sendWithCrashes(events)
					x.want(c.want...)
					x.wantRejected(nil, 0)
				})
			})
		}
	}
}

func TestLateEventOpensNoWindowAgain(t *testing.T) {
	for name, c := range map[string]struct {
		windows window.Windows
		want    []string
	}{
		"tumbling": {window.Tumbling(10 * time.Second), []string{"a 10 20 2", "b 20 30 2"}},
		"sessions": {window.Sessions(9 * time.Second), []string{"a 11 21 2", "b 22 36 2"}},
	} {
		for _, output := range []bool{false, true} {
			t.Run(fmt.Sprint(name, " ", output), func(t *testing.T) {
				t.Parallel()
				try(t, func(x *trial) {
					a := x.counting(c.windows)
					if a.Grace = 5 * time.Second; output {
						a.Late = x.late
					}
					x.start(appOf(a, 0))
					x.step(event{Key: "a", Second: 11}, event{Key: "b", Second: 22})
					x.step(event{Key: "a", Second: 12}, event{Key: "b", Second: 27}) // within the grace
					x.step(event{Key: "a", Second: 13})
					x.want(c.want...)
					if got := x.lateEvents.All(); output && (len(got) != 1 || got[0].Value.Second != 13) {
						t.Errorf("the late events are %v", got)
					}
					x.wantRejected(window.ErrLate, map[bool]int{false: 1}[output])
				})
			})
		}
	}
}

func (x *trial) joining(grace time.Duration) app { return x.joiningWithin(6*time.Second, grace) }

func (x *trial) joiningWithin(within, grace time.Duration) app {
	j := window.Join[string, int, int]{
		Within: within, Grace: grace,
		Match:      func(t *sheaf.Turn, key string, l, r int) { x.out.Emit(t, fmt.Sprint(key, " pair ", l, r)) },
		LeftAlone:  func(t *sheaf.Turn, key string, l int) { x.out.Emit(t, fmt.Sprint(key, " alone ", 0, l)) },
		RightAlone: func(t *sheaf.Turn, key string, r int) { x.out.Emit(t, fmt.Sprint(key, " alone ", 1, r)) },
	}
	return app{
		Update: func(t *sheaf.Turn, s *state, e event) error {
			if e.Side == 0 {
				return j.Left(t, &s.Sides, e.Second)
			}
			return j.Right(t, &s.Sides, e.Second)
		},
		Wake: func(t *sheaf.Turn, key string, s *state) error { return j.Wake(t, key, &s.Sides) },
	}
}

func TestJoinIsThatOfAPlainProgram(t *testing.T) {
	t.Parallel()
	events := shuffled(2)
	var want []string
	for _, e := range events {
		alone := true
		for _, other := range events {
			if other.Key == e.Key && other.Side != e.Side && max(e.Second-other.Second, other.Second-e.Second) <= 6 {
				if alone = false; e.Side == 0 {
					want = append(want, fmt.Sprint(e.Key, " pair ", e.Second, other.Second))
				}
			}
		}
		if alone {
			want = append(want, fmt.Sprint(e.Key, " alone ", e.Side, e.Second))
		}
	}
	try(t, func(x *trial) {
		x.start(x.joining(disorder))
		x.sendWithCrashes(events)
		x.want(want...)
	})
}

func TestJoinKeepsAnEventForItsLastPartner(t *testing.T) {
	t.Parallel()
	try(t, func(x *trial) {
		x.start(x.joining(0))
		x.step(event{"a", 10, 0}, event{"b", 16, 0})
		x.step(event{"a", 16, 1}, event{"b", 15, 1})
		x.want("a pair 10 16", "b alone 0 16")
		x.wantRejected(window.ErrLate, 1)
	})
}

var errOdd = errors.New("refused")

func TestKeysExpireLikeSessions(t *testing.T) {
	t.Parallel()
	events := shuffled(3)
	slices.SortStableFunc(events, func(a, b event) int { return a.Second - b.Second })
	var want []string
	for _, session := range plainSessions(slices.DeleteFunc(slices.Clone(events), func(e event) bool { return e.Side == 1 }), 30) {
		var key string
		var start, end, n int
		if _, err := fmt.Sscan(session, &key, &start, &end, &n); err != nil {
			t.Fatal(err)
		}
		want = append(want, fmt.Sprint(key, " ", n))
	}
	try(t, func(x *trial) {
		expiry := window.Expiry[string, event, int]{
			After: 30 * time.Second,
			Apply: func(_ *sheaf.Turn, n *int, e event) error {
				if e.Side == 1 {
					return errOdd
				}
				*n++
				return nil
			},
			Expired: func(t *sheaf.Turn, key string, n int) { x.out.Emit(t, fmt.Sprint(key, " ", n)) },
		}
		x.start(app{
			Update: func(t *sheaf.Turn, s *state, e event) error { return expiry.Update(t, &s.Expiring, e) },
			Wake:   func(t *sheaf.Turn, key string, s *state) error { return expiry.Wake(t, key, &s.Expiring) },
		})
		x.sendWithCrashes(events)
		x.want(want...)
	})
}

func TestTimersRunByName(t *testing.T) {
	t.Parallel()
	try(t, func(x *trial) {
		ring := func(t *sheaf.Turn, s *state) {
			for name := range s.Timers.Due(t) {
				if x.out.Emit(t, sheaf.KeyOf[string](t)+" "+name); name == "give up" {
					s.Timers.Cancel(t, "remind")
				}
			}
		}
		x.start(app{
			Update: func(t *sheaf.Turn, s *state, e event) error {
				ring(t, s) // first the timers that are due by the time of this event
				s.Timers.Set(t, "remind", t.Now().Add(time.Duration(e.Side)*time.Second))
				if s.Timers.At("give up").IsZero() {
					s.Timers.Set(t, "give up", t.Now().Add(time.Minute))
				}
				return nil
			},
			Wake: func(t *sheaf.Turn, _ string, s *state) error {
				if ring(t, s); len(s.Timers) == 0 {
					t.Delete()
				}
				return nil
			},
		})
		x.step(event{"a", 1, 10}, event{"b", 2, 10}, event{"b", 3, 70}, event{"c", 4, 5}, event{"c", 30, 5})
		x.sendWithCrashes([]event{{"d", 100, 10}, {"e", 100, 70}})
		x.want("a remind", "a give up", "b give up", "c remind", "c remind", "c give up", "d remind", "d give up", "e give up")
	})
}

// The last wake-ups close all windows at once, so what one of them sends finds no other open.
func TestWindowIsNotOpenedAgainByTheLastWakeups(t *testing.T) {
	t.Parallel()
	try(t, func(x *trial) {
		a := x.counting(window.Tumbling(time.Minute))
		report := a.Close
		a.Close = func(t *sheaf.Turn, key string, w window.Span, n int) {
			if report(t, key, w, n); key == "a" {
				sheaf.Send(t, event{Key: "b", Second: 5})
			}
		}
		sending := appOf(a, 0)
		sending.Sends = true
		x.start(sending)
		x.Send(event{Key: "a", Second: 1}, event{Key: "b", Second: 2})
		x.want("a 0 60 1", "b 0 60 1")
		x.wantRejected(window.ErrLate, 1)
	})
}

func TestMistakesAreNamed(t *testing.T) {
	t.Parallel()
	for name, windows := range map[string]func(){
		"no size":      func() { window.Tumbling(0) },
		"gaps":         func() { window.Sliding(time.Second, time.Minute) },
		"tiny steps":   func() { window.Sliding(24*time.Hour, time.Millisecond) },
		"no zone":      func() { window.Days(nil) },
		"no steps":     func() { new(window.Rolling[int]).Sum(time.Now(), window.Sessions(time.Second)) },
		"negative gap": func() { window.Sessions(-time.Second) },
	} {
		func() {
			defer func() {
				if recover() == nil {
					t.Errorf("%s: no panic", name)
				}
			}()
			windows()
		}()
	}
	noMerge := (&trial{}).counting(window.Sessions(time.Second))
	noMerge.Merge = nil
	for name, err := range map[string]error{
		"aggregate": window.Aggregate[string, event, int]{}.Update(nil, nil, event{}),
		"sessions":  noMerge.Update(nil, nil, event{}),
		"in order":  window.InOrder[string, event, int]{}.Update(nil, nil, event{}),
		"join":      window.Join[string, int, int]{}.Left(nil, nil, 0),
		"expiry":    window.Expiry[string, event, int]{}.Update(nil, nil, event{}),
	} {
		if err == nil {
			t.Errorf("%s: no error", name)
		}
	}
}
