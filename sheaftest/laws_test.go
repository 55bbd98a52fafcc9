package sheaftest_test

import (
	"errors"
	"math/rand/v2"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/sheaftest"
)

func TestGoodAppKeepsEveryLaw(t *testing.T) {
	sheaftest.Laws(t, good(), sell)
	sheaftest.Laws(t, raw(rawCodec{copies: true, appends: true}), sell, sheaftest.Runs(20))
	sheaftest.Laws(t, good(), sell, sheaftest.Seed(500), sheaftest.Runs(3), sheaftest.Events(500))
}

func TestStateMayHoldTheTimeOfItsTurn(t *testing.T) {
	app := good()
	update := app.Update
	app.Update = func(turn *sheaf.Turn, s *shop, e sale) error {
		err := update(turn, s, e)
		if err == nil {
			s.Amount += turn.Now().Unix()
		}
		return err
	}
	sheaftest.Laws(t, app, sell, sheaftest.Runs(3))
}

// wantLaw checks that an app breaks a law, and that the seed in the error repeats the failure at once.
func wantLaw[K sheaf.Key, E, S any](t *testing.T, app sheaf.App[K, E, S], gen func(*rand.Rand) E, law string) {
	t.Helper()
	err := sheaftest.CheckLaws(t, app, gen)
	broken, ok := errors.AsType[*sheaftest.LawError](err)
	if !ok || broken.Law != law {
		t.Fatalf("got %v, want the law broken: %s", err, law)
	}
	if broken.Detail == "" || !strings.Contains(err.Error(), "sheaftest.Seed(") {
		t.Errorf("got %q, want the counterexample and the seed", err)
	}
	if len(broken.Events) > 6 {
		t.Errorf("got %d events in the counterexample, want 6 at most: %v", len(broken.Events), broken.Events)
	}
	again := sheaftest.CheckLaws(t, app, gen, sheaftest.Seed(broken.Seed), sheaftest.Runs(1))
	if b, ok := errors.AsType[*sheaftest.LawError](again); !ok || b.Law != law {
		t.Errorf("with seed %d: got %v, want the law broken again", broken.Seed, again)
	}
}

func TestBrokenShopsAreCaught(t *testing.T) {
	var calls atomic.Int64
	cases := map[string]struct {
		app shops
		law string
	}{
		"merge keeps the first": {firstMerge(), "partials of any grouping, merged in order, are the fold of all"},
		"merge counts itself":   {reporting((*report).add, func(into *report, from report) { into.merge(from); into.Shops++ }), "partials of any grouping, merged in order, are the fold of all"},
		"fold keeps the last": {reporting(
			func(r *report, _ string, s *shop) { r.Amount = s.Amount }, func(into *report, from report) { into.Amount = from.Amount },
		), "a fold comes to the same in any order of keys"},
		"fold changes states":  {reporting(func(r *report, k string, s *shop) { r.add(k, s); s.Sales = 0 }, (*report).merge), "a fold changes no state"},
		"codec drops a field":  {lossy(), "a state that was encoded and decoded is the same"},
		"update asks the time": {onTime(), "an update depends on its arguments alone"},
		"update has a global":  {onGlobal(), "an update depends on its arguments alone"},
		"update draws": {
			after(func(s *shop, _ *sale) error { s.Amount += rand.Int64N(1 << 40); return nil }),
			"an update depends on its arguments alone",
		},
		"update fails late": {mutatesThenFails(), "an update that returns an error leaves the state as it was"},
		"update changes its event": {
			after(func(_ *shop, e *sale) error {
				if len(e.Tags) > 0 {
					e.Tags[0] = "changed"
				}
				return nil
			}), "an update leaves its event as it was",
		},
		"key from elsewhere": {changed(func(a *shops) {
			a.KeyOf = func(s sale) string { return s.Shop + string(rune('a'+calls.Add(1)%7)) }
		}), "KeyOf depends on the event alone"},
		"fold panics": {reporting(func(*report, string, *shop) { panic("no") }, (*report).merge), "no function of the app panics or fails"},
	}
	for name, c := range cases {
		t.Run(name, func(t *testing.T) { wantLaw(t, c.app, sell, c.law) })
	}
}

func TestGeneratorThatIgnoresItsChanceIsCaught(t *testing.T) {
	err := sheaftest.CheckLaws(t, good(), func(*rand.Rand) sale { return sale{Shop: "a", Amount: rand.Int64()} })
	if broken, ok := errors.AsType[*sheaftest.LawError](err); !ok || broken.Law != "the generator depends on its Rand alone" {
		t.Errorf("got %v, want that the generator is at fault", err)
	}
}
