//go:build slow

package systemtest_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/vnode"
)

// transfers returns an app whose events have the words of Key as keys. Each event takes its amount from the first key and adds it to the
// others. What else it does befalls only the first key.
func transfers(sinks ...sheaf.Sink[total]) tallyApp {
	app := tallies(sinks...)
	app.KeyOf = nil
	app.KeysOf = func(keys []string, e event) []string {
		if e.Do == badKey {
			panic("no keys")
		}
		return append(keys, strings.Fields(e.Key)...)
	}
	app.Update = func(turn *sheaf.Turn, s *int64, e event) error {
		sheaf.Answer(turn, e.Key)
		if sheaf.KeyOf[string](turn) == strings.Fields(e.Key)[0] {
			e.Add = -e.Add
		} else {
			e.Do = add
		}
		return tally(turn, s, e)
	}
	return app
}

// between returns n transfers between 20 accounts, and what they leave in each account.
func between(n int) (events []event, want map[string]int64) {
	want = map[string]int64{}
	for i := range n {
		from, to := fmt.Sprint("account-", i%20), fmt.Sprint("account-", (i+1+i/20%19)%20)
		events = append(events, event{Key: from + " " + to, Add: int64(i)})
		want[from] -= int64(i)
		want[to] += int64(i)
	}
	return events, want
}

// Every epoch holds an event for all of its keys, or for none (I5). After crashes, each key has got it once (I4).
func TestEventCountsForAllOfItsKeysAcrossCrashes(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T, s *store) {
		events, want := between(5000)
		source, sink := &script{events: events, chunk: 50, every: 10 * time.Millisecond}, &inbox{}
		for range 5 {
			in := s.open(small(), transfers(sink))
			attach(t, in, "s", source)
			quiet(150 * time.Millisecond)
			s.crash(in)
		}
		in := s.open(small(), transfers(sink))
		ended(t, in, attach(t, in, "s", source))
		wantTallies(t, "at the end", live(t, in), want)
		closeAll(t, in)
		for _, r := range sink.results() {
			if r.Value.Sum != 0 {
				t.Errorf("epoch %d at %v: the accounts have %d in all, want 0", r.Epoch, r.Cuts, r.Value.Sum)
			}
		}
	})
}

// A source as fast as this fills all buffers. An event then waits until each of its vnodes has room, and goes to none of them before. A
// vnode that restarts gets its events again, and the others do not.
func TestEventsWithSeveralKeysFillManyBatches(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T, s *store) {
		events, want := between(200_000)
		dead := &letters{}
		app := transfers()
		app.DeadLetter = dead.take
		for i := 10_000; i < len(events); i += 50_000 {
			events[i].Do = explode
			want[strings.Fields(events[i].Key)[0]] += events[i].Add
		}
		in := s.open(small(), app)
		ended(t, in, attach(t, in, "s", scripted(events)))
		wantTallies(t, "at the end", live(t, in), want)
		if n := len(dead.rejected()); n < 4 {
			t.Errorf("%d events were rejected, want 4", n)
		}
	})
}

// Each different key of an event counts once. An event that is rejected for one key counts for the others, unless its keys are not valid.
func TestKeysOfAnEventAreRejectedOneByOne(t *testing.T) {
	t.Parallel()
	events := []event{
		{Key: "a b", Add: 1},
		{Key: "c c", Add: 10}, // one key
		{Add: 100},            // no key
		{Key: "a b", Add: 1000, Do: refuse},
		{Key: "b a", Add: 10_000, Do: explode},
		{Key: "a b", Do: badKey},
		{Key: "a " + strings.Repeat("b", vnode.MaxKeyLen+1), Add: 100_000},
	}
	want := map[string]int64{"a": -1 + 10_000, "b": 1 + 1000, "c": -10}
	for _, capacity := range []int{1, 64} { // both keys in one vnode, or in two
		bubble(t, func(t *testing.T, s *store) {
			dead := &letters{}
			app, cfg := transfers(), small()
			app.DeadLetter, cfg.State.VnodeCapacity = dead.take, capacity
			in := s.open(cfg, app)
			r := resumable(t, in, "r")
			if err := r.SendBatch(t.Context(), 1, events); err != nil {
				t.Fatal(err)
			}
			flush(t, r)
			if got := r.Sealed(); got != uint64(len(events)) {
				t.Errorf("%d vnodes: event %d is sealed, want %d", capacity, got, len(events))
			}
			wantTallies(t, fmt.Sprint(capacity, " vnodes"), live(t, in), want)
			reasons := map[uint64]any{}
			for _, d := range dead.rejected() {
				reasons[d.Position] = nil
				if e, ok := errors.AsType[*sheaf.KeyError](d.Err); ok {
					reasons[d.Position] = e.Key
				}
			}
			if fmt.Sprint(reasons) != "map[4:a 5:b 6:<nil> 7:<nil>]" {
				t.Errorf("%d vnodes: events were rejected for the keys %v", capacity, reasons)
			}
		})
	}
}

// A read shows what the same program sent before, for each of its keys.
func TestReadSeesAllKeysOfAnEvent(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T, s *store) {
		in := s.open(small(), transfers())
		r := resumable(t, in, "r")
		for n := uint64(1); n < 50; n++ {
			if err := r.Send(t.Context(), n, event{Key: fmt.Sprintf("from-%d to-%d", n, n), Add: 5}); err != nil {
				t.Fatal(err)
			}
			for key, want := range map[string]int64{fmt.Sprint("from-", n): -5, fmt.Sprint("to-", n): 5} {
				if got, _, err := in.Get(t.Context(), key); err != nil || got != want {
					t.Fatalf("%s has %d (%v), want %d", key, got, err, want)
				}
			}
		}
	})
}

// A plain producer has no cut, so an epoch could hold one of its events for a part of the keys. It takes events with at most one.
func TestPlainProducerRefusesSeveralKeys(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T, s *store) {
		in := s.open(small(), transfers())
		p := producer(t, in, "p")
		_, err := p.Send(t.Context(), event{Key: "a b", Add: 1})
		wantError(t, "send", err, sheaf.ErrSeveralKeys)
		_, err = p.SendBatch(t.Context(), []event{{Key: "a", Add: 1}, {Key: "a b", Add: 1}})
		wantError(t, "send a batch", err, sheaf.ErrSeveralKeys)
		if at, err := p.SendBatch(t.Context(), []event{{Key: "a a", Add: 1}, {}, {Key: "b", Add: 1}}); err != nil || at != 3 {
			t.Errorf("the batch ends at %d (%v), want 3", at, err)
		}
		if got, err := sheaf.Ask[string](t.Context(), p, event{Key: "c", Add: 1}); err != nil || got != "c" {
			t.Errorf("the answer is %q (%v), want c", got, err)
		}
		_, err = sheaf.Ask[string](t.Context(), p, event{})
		wantError(t, "ask without a key", err, sheaf.ErrNoAnswer)
		flush(t, p)
		wantTallies(t, "what counts", live(t, in), map[string]int64{"a": -1, "b": -1, "c": -1})
	})
}

// KeyOf also works in an app with one key per event, and in a wake-up.
func TestKeyOfNamesTheKeyOfEachTurn(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T, s *store) {
		app := tallies()
		app.Update = func(turn *sheaf.Turn, s *int64, e event) error {
			if key := sheaf.KeyOf[string](turn); key != e.Key {
				return fmt.Errorf("the key is %s, want %s", key, e.Key)
			}
			if e.Do == refuse {
				sheaf.KeyOf[int](turn)
			}
			turn.WakeAt(turn.Now())
			*s += e.Add
			return nil
		}
		app.Wake = func(turn *sheaf.Turn, key string, s *int64) error {
			if sheaf.KeyOf[string](turn) == key {
				*s += 1000
			}
			return nil
		}
		in := s.open(small(), app)
		p := producer(t, in, "p")
		send(t, p, event{Key: "a", Add: 1}, event{Key: "b", Add: 2}, event{Key: "a", Add: 3})
		flush(t, p)
		quiet(time.Second)
		wantTallies(t, "after the wake-ups", live(t, in), map[string]int64{"a": 1004, "b": 1002})
		send(t, p, event{Key: "a", Do: refuse})
		wantRejected(t, "a key of another type", p.Flush(t.Context()), "p", 1, 4, "not of type int")
	})
}

func TestAppHasKeyOfOrKeysOf(t *testing.T) {
	t.Parallel()
	for name, change := range map[string]func(*tallyApp){
		"KeyOf":  func(a *tallyApp) { a.KeysOf = nil },
		"KeysOf": func(a *tallyApp) { a.KeyOf = tallies().KeyOf },
	} {
		app := transfers()
		change(&app)
		_, err := sheaf.Open(t.Context(), small(), app)
		if e, ok := errors.AsType[*sheaf.AppError](err); !ok || e.Field != name {
			t.Errorf("got %v, want an error that names %s", err, name)
		}
	}
}
