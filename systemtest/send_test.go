//go:build slow

package systemtest_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/actors/api"
	"github.com/sheaf-go/sheaf/backend/backendtest"
	"github.com/sheaf-go/sheaf/internal/testkit/slowtest"
)

// sending returns an app of tallies whose keys send events, with another update.
func sending(update func(turn *sheaf.Turn, s *int64, e event) error) tallyApp {
	app := tallies()
	app.Sends, app.Update = true, update
	return app
}

// mixed returns a state that depends on the order of its events.
func mixed(s, add int64) int64 { return s*1_000_003 + add }

// relay passes each event on to the key without its first letter, and follows its verb afterwards.
func relay(turn *sheaf.Turn, s *int64, e event) error {
	if len(e.Key) > 1 {
		sheaf.Send(turn, event{Key: e.Key[1:], Add: e.Add})
	}
	if e.Do != add {
		return tally(turn, s, e)
	}
	*s = mixed(*s, e.Add)
	return nil
}

// relayed returns n events for relay, and the states that a plain loop has after them. Each key gets its events from one other.
func relayed(n int) (events []event, want map[string]int64) {
	want = map[string]int64{}
	for i := range n {
		e := event{Key: fmt.Sprintf("xyz%c", 'a'+i*i%17), Add: int64(i)}
		for k := e.Key; k != ""; k = k[1:] {
			want[k] = mixed(want[k], e.Add)
		}
		events = append(events, e)
	}
	return events, want
}

func settle(t *testing.T, in *tallyInstance) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	if err := in.Settle(ctx); err != nil {
		t.Fatal(err)
	}
}

// far gives the instances of a store a round trip, so that a hop takes virtual time.
func (s *store) far() *store { return s.away(2 * time.Millisecond) }

// near is like far, but too quick for relays: each hop is in a record.
func (s *store) near() *store { return s.away(200 * time.Microsecond) }

func (s *store) away(trip time.Duration) *store {
	s.objects = distant{s.objects, trip}
	s.faults = backendtest.NewFaults(s.objects, 1)
	return s
}

func TestSentEventsArriveOnceAndInOrderAcrossCrashes(t *testing.T) {
	slowtest.Costly(t)
	slowtest.Bulky(t)
	t.Parallel()
	bubble(t, func(t *testing.T, s *store) {
		s.near()
		events, want := relayed(3000)
		log, met := &script{events: events, chunk: 10, every: 3 * time.Millisecond}, 0
		for life := range 15 {
			in := s.open(small(), sending(relay))
			attach(t, in, "log", log)
			quiet(time.Duration(30+7*life) * time.Millisecond)
			for tries := 0; in.Status().OnTheirWay == 0 && tries < 300; tries++ {
				quiet(100 * time.Microsecond)
			}
			if s.crash(in); s.opened().Newest.Sent.Count > 0 {
				met++
			}
		}
		in := s.open(small(), sending(relay))
		ended(t, in, attach(t, in, "log", log))
		settle(t, in)
		wantTallies(t, "after the crashes", live(t, in), want)
		if met < 5 {
			t.Errorf("only %d crashes left events on their way", met)
		}
	})
}

func TestFailedUpdateSendsNothing(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T, s *store) {
		app, dead := sending(relay), &letters{}
		app.DeadLetter = dead.take
		in := s.open(small(), app)
		send(t, producer(t, in, "p"), event{"ab", 1, refuse}, event{"ab", 2, add}, event{"ab", 3, explode}, event{"cd", 4, del})
		settle(t, in)
		wantTallies(t, "tallies", live(t, in), map[string]int64{"ab": 2, "b": 2, "d": 4})
		if got := dead.got(); len(got) < 2 {
			t.Errorf("rejected: %v", got)
		}
	})
}

func TestMistakesOfSendAreNamed(t *testing.T) {
	t.Parallel()
	for want, app := range map[string]tallyApp{
		"set App.Sends":       func() tallyApp { app := sending(relay); app.Sends = false; return app }(),
		"int is not the type": sending(func(turn *sheaf.Turn, _ *int64, _ event) error { sheaf.Send(turn, 1); return nil }),
		"too large": sending(func(turn *sheaf.Turn, _ *int64, _ event) error {
			sheaf.Send(turn, event{Key: strings.Repeat("k", 1<<20)})
			return nil
		}),
		"no key": sending(func(turn *sheaf.Turn, _ *int64, _ event) error { sheaf.Send(turn, event{Do: badKey}); return nil }),
	} {
		bubble(t, func(t *testing.T, s *store) {
			in := s.open(small(), app)
			send(t, producer(t, in, "p"), event{Key: "ab"})
			err := in.Settle(t.Context())
			if _, is := errors.AsType[*sheaf.RejectedError](err); !is || !strings.Contains(err.Error(), want) {
				t.Errorf("got %v, want a rejection with %q", err, want)
			}
		})
	}
}

func TestHopsWaitForNoInterval(t *testing.T) {
	slowtest.Costly(t)
	slowtest.Bulky(t)
	t.Parallel()
	bubble(t, func(t *testing.T, s *store) {
		cfg := small()
		cfg.Epoch = time.Hour
		in := s.open(cfg, sending(relay))
		p := producer(t, in, "p")
		send(t, p, event{Key: "0"})
		flush(t, p)
		send(t, p, event{Key: "abcdefgh", Add: 7})
		quiet(100 * time.Millisecond)
		if got, _, _, err := in.GetSealed(t.Context(), "gh"); got != 7 || err != nil {
			t.Errorf("after six hops: %d, %v", got, err)
		}
		settle(t, in)
		before := in.Status().Record
		if quiet(3 * time.Hour); in.Status().Record > before+1 {
			t.Errorf("an idle app has gone from record %d to %d", before, in.Status().Record)
		}
	})
}

// sentWeight returns what an event for a key counts towards Config.SendBytes: its bytes, two that frame them, and 32 more.
func sentWeight(t *testing.T, key string) uint64 {
	return uint64(len(valueOf(sheaf.CBOR[event]().Append(nil, &event{Key: key}))(t))) + 2 + 32
}

func TestLoopThatMultipliesIsBoundedNamedAndEnded(t *testing.T) {
	slowtest.Costly(t)
	slowtest.Bulky(t)
	t.Parallel()
	bubble(t, func(t *testing.T, s *store) {
		const bound = 256 << 10
		var rejected atomic.Int64
		cfg, app := small(), sending(func(turn *sheaf.Turn, s *int64, e event) error {
			if *s++; strings.HasPrefix(e.Key, "loop") {
				sheaf.Send(turn, event{Key: fmt.Sprint("loop", turn.Position()%50)})
				sheaf.Send(turn, event{Key: fmt.Sprint("loop", turn.Position()%49)})
			} else if len(e.Key) > 1 {
				sheaf.Send(turn, event{Key: e.Key[1:]})
			}
			return nil
		})
		cfg.SendBytes, app.DeadLetter = bound, func(r sheaf.Rejected[event]) {
			wantError(t, "rejected", r.Err, sheaf.ErrMultiplied)
			rejected.Add(1)
		}
		in := s.near().open(cfg, app)
		const chain = "abcdefghijklmnopqrstuvwxyz"
		send(t, producer(t, in, "p"), event{Key: "loop"}, event{Key: chain})
		settle(t, in)
		got, turns := live(t, in), int64(0)
		for key, n := range got {
			if strings.HasPrefix(key, "loop") {
				turns += n
			}
		}
		if sent := 1 + 2*turns; turns+rejected.Load() != sent || got["z"] != 1 {
			t.Errorf("%d turns and %d rejections of %d events, and the chain beside them came %d times", turns, rejected.Load(), sent, got["z"])
		}
		o, most := s.opened(), uint64(0)
		for rec, err := range o.Ledger.Retained(t.Context(), o.Newest) {
			most = max(most, valueOf(rec, err)(t).Sent.Count)
		}
		// Each vnode may finish one update, of two events, after the bound is reached. The chain adds one event.
		excess := uint64(2*cfg.State.VnodeCapacity + 1)
		if least, limit := bound/sentWeight(t, "loop10")*9/10, bound/sentWeight(t, "loop1")+excess; most < least || most > limit {
			t.Errorf("at most %d events were in flight, want %d to %d", most, least, limit)
		}
		if all := in.Status().Problems; len(all) != 1 || all[0].Kind != api.ProblemLoop || !strings.Contains(all[0].Err.Error(), `key "loop`) {
			t.Errorf("the problems are %v", all)
		}
		quiet(time.Hour)
		healthy(t, in)
	})
}

// Vnodes that have captured their events must not make room for those of a slow vnode.
func TestBoundOnSentEventsHoldsForTheWholeEpoch(t *testing.T) {
	t.Parallel()
	wantBoundOnSends(t, (*store).near, 1)
}

// The coordinator seals the attempt before a late one, whose vnodes go on sending with an older view.
func TestBoundOnSentEventsHoldsThroughAFallback(t *testing.T) {
	t.Parallel()
	wantBoundOnSends(t, (*store).far, 2)
}

// wantBoundOnSends lets slow keys fan out, and checks that no record holds more than so many times the bound.
func wantBoundOnSends(t *testing.T, placed func(*store) *store, times uint64) {
	t.Helper()
	bubble(t, func(t *testing.T, s *store) {
		const bound, keys, fanOut = 64 << 10, 64, 100
		cfg, app := small(), sending(func(turn *sheaf.Turn, _ *int64, e event) error {
			switch e.Key {
			case "start":
				for i := range keys {
					sheaf.Send(turn, event{Key: fmt.Sprint("fan", i), Add: int64(i)})
				}
			case "end":
			default:
				<-time.After(time.Duration(e.Add) * time.Millisecond)
				for range fanOut {
					sheaf.Send(turn, event{Key: "end"})
				}
			}
			return nil
		})
		cfg.SendBytes, app.DeadLetter = bound, func(sheaf.Rejected[event]) {}
		in := placed(s).open(cfg, app)
		send(t, producer(t, in, "p"), event{Key: "start"})
		settle(t, in)
		o, most := s.opened(), uint64(0)
		for rec, err := range o.Ledger.Retained(t.Context(), o.Newest) {
			most = max(most, valueOf(rec, err)(t).Sent.Count)
		}
		fit := bound / sentWeight(t, "end")
		if limit := times*fit + uint64(cfg.State.VnodeCapacity*fanOut); most < fit || most > limit {
			t.Errorf("at most %d events were in flight, want %d to %d", most, fit, limit)
		}
	})
}

// Each update sends one event, but that has two keys. Or it sends two with one key each.
func TestLoopThatMultipliesEndsInAnAppWithSeveralKeys(t *testing.T) {
	t.Parallel()
	for name, loop := range map[string][]string{"two events": {"a", "b"}, "two keys": {"a b"}} {
		t.Run(name, func(t *testing.T) {
			bubble(t, func(t *testing.T, s *store) {
				var turns atomic.Int64
				cfg, app := small(), sending(func(turn *sheaf.Turn, _ *int64, _ event) error {
					if turns.Add(1) > 100_000 {
						return nil
					}
					for _, keys := range loop {
						sheaf.Send(turn, event{Key: keys})
					}
					return nil
				})
				app.KeyOf, app.KeysOf = nil, func(keys []string, e event) []string { return append(keys, strings.Fields(e.Key)...) }
				cfg.SendBytes, app.DeadLetter = 32<<10, func(sheaf.Rejected[event]) {}
				in := s.far().open(cfg, app)
				send(t, producer(t, in, "p"), event{Key: "a"})
				if settle(t, in); turns.Load() > 100_000 {
					t.Error("the bound has not ended the loop")
				}
			})
		})
	}
}

func TestLoopThatMultipliesAtEveryThirdHopEnds(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T, s *store) {
		cfg, app := small(), sending(func(turn *sheaf.Turn, _ *int64, e event) error {
			next := event{Key: fmt.Sprint(turn.Position() % 50), Add: e.Add + 1}
			if sheaf.Send(turn, next); e.Add%3 == 0 {
				sheaf.Send(turn, next)
			}
			return nil
		})
		cfg.SendBytes, app.DeadLetter = 32<<10, func(sheaf.Rejected[event]) {}
		in := s.far().open(cfg, app)
		send(t, producer(t, in, "p"), event{})
		soon, cancel := context.WithTimeout(t.Context(), 5*time.Second)
		defer cancel()
		valueOf(0, in.Settle(soon))(t)
	})
}

// Sources wait for the epoch, and the events on their way must not.
func TestFullQueueHoldsBackOnlyNewEvents(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T, s *store) {
		cfg := small()
		cfg.SendBytes = 64 << 10
		in := s.far().open(cfg, sending(relay))
		events, want := relayed(20_000)
		done := attach(t, in, "log", &script{events: events, chunk: 500, every: time.Millisecond})
		eventually(t, "sources to be held", func() bool { return strings.Contains(fmt.Sprint(in.Status().Held), "keys have sent many") })
		ended(t, in, done)
		settle(t, in)
		wantTallies(t, "tallies", live(t, in), want)
	})
}

func TestStaticClusterSendsAndClosesAtOnce(t *testing.T) {
	t.Parallel()
	inCluster(t, 3, func(t *testing.T, c *virtualCluster) {
		events, want := relayed(1000)
		ended(t, c.all[2], attach(t, c.all[2], "log", &script{events: events, chunk: 50, every: time.Millisecond}))
		settle(t, c.all[1])
		wantTallies(t, "tallies", live(t, c.all[0]), want)
		began := time.Now()
		if closeAll(t, c.all[2]); time.Since(began) > time.Second {
			t.Errorf("Close has served the others for %v, which have no input", time.Since(began))
		}
	}, func(c *virtualCluster) { c.change = func(app *tallyApp) { *app = sending(relay) } })
}
