package window_test

import (
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/window"
)

// diary notes all that happens to a key.
type diary struct {
	Text   string
	Timers window.Timers
}

// ascending returns events with a second of their own each. Their sides are from 0 to 9.
func ascending(seed uint64) (all []event) {
	r, second := rand.New(rand.NewPCG(seed, 0)), -200
	for range 200 {
		second += 1 + r.IntN(4)
		all = append(all, event{Key: fmt.Sprint("k", r.IntN(3)), Second: second, Side: r.IntN(10)})
	}
	return slices.DeleteFunc(all, func(e event) bool { return e.Second == 0 })
}

// keepDiaries refuses side 0, and ends a diary with side 1 or its last timer. Other sides set one of three timers.
func (x *trial) keepDiaries() app {
	o := window.InOrder[string, event, diary]{
		Apply: func(t *sheaf.Turn, d *diary, e event) error {
			if !t.Now().Equal(e.time()) || t.Late() || t.Existed() != (d.Text != "") {
				x.t.Errorf("%v has the time %v, late %v, existed %v", e, t.Now(), t.Late(), t.Existed())
			}
			switch e.Side {
			case 0:
				x.out.Emit(t, "a refused event has no messages")
				return errOdd
			case 1:
				x.out.Emit(t, e.Key+d.Text)
				t.Delete()
			default:
				d.Text += fmt.Sprint(" ", e.Second)
				d.Timers.Set(t, fmt.Sprint("t", e.Side%3), t.Now().Add(time.Duration(2*e.Side)*time.Second))
			}
			return nil
		},
		Woken: func(t *sheaf.Turn, key string, d *diary) error {
			for name := range d.Timers.Due(t) {
				d.Text += " " + name
			}
			if len(d.Timers) == 0 {
				x.out.Emit(t, key+d.Text)
				t.Delete()
			}
			return nil
		},
	}
	return ordered(o)
}

func ordered(o window.InOrder[string, event, diary]) app {
	return app{
		Update: func(t *sheaf.Turn, s *state, e event) error { return o.Update(t, &s.Ordered, e) },
		Wake:   func(t *sheaf.Turn, key string, s *state) error { return o.Wake(t, key, &s.Ordered) },
	}
}

func plainDiaries(events []event) (lines []string, refused []event) {
	for _, key := range []string{"k0", "k1", "k2"} {
		text, timers := "", map[string]int{}
		for second := events[0].Second; second < 1000; second++ {
			for _, name := range slices.Sorted(maps.Keys(timers)) {
				if timers[name] == second {
					delete(timers, name)
					if text += " " + name; len(timers) == 0 {
						lines, text = append(lines, key+text), ""
					}
				}
			}
			switch i := slices.IndexFunc(events, func(e event) bool { return e.Key == key && e.Second == second }); {
			case i < 0:
			case events[i].Side == 0:
				refused = append(refused, events[i])
			case events[i].Side == 1:
				lines, text, timers = append(lines, key+text), "", map[string]int{}
			default:
				text += fmt.Sprint(" ", second)
				timers[fmt.Sprint("t", events[i].Side%3)] = second + 2*events[i].Side
			}
		}
	}
	return lines, refused
}

func (x *trial) wantRefused(want []event) {
	x.t.Helper()
	var got []event
	for _, m := range x.letters.All() {
		if m.Value.Event == nil || m.Value.Source == "" || m.Value.Position == 0 {
			x.t.Fatalf("the dead letter %+v lacks its event or its place", m.Value)
		}
		got = append(got, *m.Value.Event)
	}
	bySecond := func(a, b event) int { return a.Second - b.Second }
	if !slices.Equal(slices.SortedFunc(slices.Values(got), bySecond), slices.SortedFunc(slices.Values(want), bySecond)) {
		x.t.Errorf("rejected %v, want %v", got, want)
	}
}

func TestEventsAndTimersOfTwoSourcesRunInOrder(t *testing.T) {
	t.Parallel()
	for seed := range uint64(6) {
		try(t, func(x *trial) {
			a, events := x.complete(x.keepDiaries()), ascending(seed)
			a.MinSources = 2
			p := x.open("", a, "north", "south")
			p.writeApart(seed, events)
			p.finish()
			lines, refused := plainDiaries(events)
			x.wantLines(lines...)
			x.wantRefused(refused)
		})
	}
}

func TestWaitingEventsSurviveCrashes(t *testing.T) {
	t.Parallel()
	try(t, func(x *trial) {
		a, events := x.keepDiaries(), ascending(11)
		lines, refused := plainDiaries(events)
		for some := range slices.Chunk(events, 5) {
			slices.Reverse(some)
		}
		a.Lateness = 25 * time.Second
		x.start(a)
		x.sendWithCrashes(events)
		x.want(lines...)
		x.wantRefused(refused)
	})
}

func (x *trial) expiring(after time.Duration) app {
	expiry := window.Expiry[string, event, int]{
		After:   after,
		Apply:   func(_ *sheaf.Turn, n *int, _ event) error { *n++; return nil },
		Expired: func(t *sheaf.Turn, key string, n int) { x.out.Emit(t, fmt.Sprint(key, " ", n)) },
	}
	return withExpiry(expiry)
}

func withExpiry(expiry window.Expiry[string, event, int]) app {
	return app{
		Update: func(t *sheaf.Turn, s *state, e event) error { return expiry.Update(t, &s.Expiring, e) },
		Wake:   func(t *sheaf.Turn, key string, s *state) error { return expiry.Wake(t, key, &s.Expiring) },
	}
}

func TestExpiryDoesNotDependOnThePaceOfSources(t *testing.T) {
	t.Parallel()
	for seed := range uint64(3) {
		try(t, func(x *trial) {
			a, events := x.complete(x.expiring(12*time.Second)), ascending(seed)
			a.MinSources = 2
			p := x.open("", a, "north", "south")
			p.writeApart(seed, events)
			p.finish()
			var want []string
			for _, session := range plainSessions(events, 12) {
				var key string
				var start, end, n int
				_, err := fmt.Sscan(session, &key, &start, &end, &n)
				x.must(err)
				want = append(want, fmt.Sprint(key, " ", n))
			}
			x.wantLines(want...)
		})
	}
}

// The time of a plain producer's events might never come, and a sender that asks must not wait for it.
func TestEventsOfPlainProducersDoNotWait(t *testing.T) {
	t.Parallel()
	try(t, func(x *trial) {
		p := x.open("", x.complete(x.expiring(time.Minute)), "log")
		defer p.stop()
		p.write("log", event{Key: "a", Second: 1})
		sender, err := p.Producer(x.t.Context(), "desk")
		x.must(err)
		_, err = sender.SendBatch(x.t.Context(), []event{{Key: "a", Second: 30}, {Key: "a", Second: 100}})
		x.must(err)
		x.must(sender.Flush(x.t.Context()))
		<-time.After(time.Second)
		if s, _, err := p.Get(x.t.Context(), "a"); err != nil || s.Expiring.State != 1 || s.Expiring.Until != 160_000 {
			t.Errorf("got %+v, %v; want the new life of the last event", s.Expiring, err)
		}
		x.wantLines("a 2")
	})
}

// What Apply sends is in time for the windows of other keys.
func TestExpiryOfAnAppThatSendsAppliesEventsAtOnce(t *testing.T) {
	t.Parallel()
	try(t, func(x *trial) {
		total := x.counting(window.Tumbling(10 * time.Second))
		a := withExpiry(window.Expiry[string, event, int]{
			After: time.Minute,
			Apply: func(t *sheaf.Turn, _ *int, e event) error {
				sheaf.Send(t, event{Key: "all", Second: e.Second})
				return nil
			},
		})
		a = byKey(map[string]app{"a": a, "b": a, "all": appOf(total, 0)})
		a.Sends = true
		x.start(a)
		x.step(event{Key: "a", Second: 1}, event{Key: "a", Second: 2}, event{Key: "b", Second: 25})
		x.want("all 0 10 2", "all 20 30 1")
	})
}

// beats is a log that has one event for each second since a time, and says when it is caught up.
type beats struct {
	since time.Time
	at    uint64
}

func (beats) Log() string { return "beats" }

func (b beats) Open(_ context.Context, at uint64) (sheaf.Reader[event], error) {
	b.at = at
	return &b, nil
}

func (*beats) Close() error { return nil }

func (b *beats) Read(ctx context.Context, into []event, _ []uint64) (int, error) {
	select {
	case <-ctx.Done():
		return 0, ctx.Err()
	case <-time.After(time.Until(b.since.Add(time.Duration(b.at) * time.Second))):
	}
	into[0] = event{Key: "pump"}
	b.at++
	return 1, &sheaf.Progress{CaughtUp: b.since.Add(time.Duration(b.at-1) * time.Second)}
}

func TestNothingTimesOutAheadOfTheBacklogOfAnOutage(t *testing.T) {
	t.Parallel()
	for _, part := range []func(*trial) app{
		func(x *trial) app { return x.expiring(4 * time.Second) },
		func(x *trial) app {
			return ordered(window.InOrder[string, event, diary]{
				Apply: func(t *sheaf.Turn, _ *diary, _ event) error { t.WakeAt(t.Now().Add(4 * time.Second)); return nil },
				Woken: func(t *sheaf.Turn, key string, _ *diary) error { x.out.Emit(t, key); return nil },
			})
		},
	} {
		try(t, func(x *trial) {
			a, dir, log := x.complete(part(x)), x.t.TempDir(), beats{since: time.Now()}
			a.TimeOf, a.FollowSources = nil, true
			for range 2 {
				p := x.open(dir, a)
				_, err := p.Attach(x.t.Context(), "beats", log)
				x.must(err)
				<-time.After(2 * time.Second)
				p.stop()
				<-time.After(time.Minute)
			}
			if got := x.lines.All(); len(got) > 0 {
				t.Errorf("got the time-outs %v", got)
			}
		})
	}
}
