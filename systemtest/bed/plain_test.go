//go:build slow

package bed_test

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/internal/ledger"
	"github.com/sheaf-go/sheaf/vnode"
	"github.com/sheaf-go/sheaf/window"
)

// failure is what a plain program emits for a part of a wake-up that becomes a dead letter.
const failure = "failure"

var anyKey = regexp.MustCompile(`[a-z]+/\d+`)

// outcome is what a plain program makes of the facts of one app.
type outcome struct {
	rows    []row
	letters []string
	states  map[string]tally // of the keys that stay
	late    int
}

// expected runs the plain program of each app. Only one thing is taken from the real apps, since it depends on when epochs were sealed:
// which of the facts that straggle were late.
func (r *pipeline) expected() map[*stage]outcome {
	late := map[uint64]bool{}
	for _, d := range r.first.letters.values() {
		if d.Event != nil && d.Event.Straggles && strings.Contains(d.Reason, window.ErrLate.Error()) {
			late[d.Event.ID] = true
		}
	}
	if r.outcomes == nil || !maps.Equal(late, r.late) {
		r.outcomes, r.late = r.runAllPlain(late), late
	}
	return r.outcomes
}

func (r *pipeline) runAllPlain(late map[uint64]bool) map[*stage]outcome {
	facts := slices.Clone(r.extra)
	for _, l := range r.logs {
		facts = append(facts, l.facts...)
	}
	all := map[*stage]outcome{r.first: r.runPlain(facts, late)}
	if r.second != nil {
		facts = nil
		for _, message := range all[r.first].rows {
			facts = append(facts, r.factOf(message))
		}
		all[r.second] = r.runPlain(facts, nil)
	}
	if r.shop != nil {
		all[r.shop] = r.shopOutcome()
	}
	return all
}

func (r *pipeline) runPlain(facts []fact, late map[uint64]bool) outcome {
	o, byKey := outcome{states: map[string]tally{}, late: len(late)}, map[string][]fact{}
	slices.SortStableFunc(facts, func(a, b fact) int { return cmp.Compare(a.At, b.At) })
	for _, f := range facts {
		if f.Garbled {
			o.letters = append(o.letters, fmt.Sprint("record ", f.ID))
			continue
		}
		for ; f.Hops > 0; f.Hops-- {
			byKey[f.keys()[0]] = append(byKey[f.keys()[0]], f)
		}
		for _, key := range f.keys() {
			if f.Refused || late[f.ID] {
				o.letters = append(o.letters, fmt.Sprint("event ", f.ID))
			} else {
				byKey[key] = append(byKey[key], f)
			}
		}
	}
	for key, own := range byKey {
		stays := r.kindOf(key).plain(own, func(what string, at int64, t tally) {
			if what == failure {
				o.letters = append(o.letters, "wake-up of "+key)
			} else {
				o.rows = append(o.rows, row{Key: key, What: what, At: at, Tally: t})
			}
		})
		if stays != (tally{}) {
			o.states[key] = stays
		}
	}
	return o
}

// compareSinks compares the rows that are due before a time with those of a plain program, and in the end the dead letters too.
func (r *pipeline) compareSinks(until int64) error {
	expected, later := r.expected(), func(message row) bool { return message.At >= until || message.What == relayed }
	for _, s := range r.stages() {
		want, stored := expected[s], s.rows.values()
		for i := range stored {
			stored[i].Try = try{}
		}
		if err := differ(slices.DeleteFunc(stored, later), slices.DeleteFunc(slices.Clone(want.rows), later)); err != nil {
			return fmt.Errorf("the rows of %s: %w", s.name, err)
		}
		var got []string
		if s == r.shop {
			got = r.bank.describeLetters()
		}
		for _, d := range s.letters.values() {
			switch {
			case d.Event != nil:
				got = append(got, fmt.Sprint("event ", d.Event.ID))
			case d.Source != "":
				got = append(got, "record "+string(d.Data))
			default:
				got = append(got, "wake-up of "+anyKey.FindString(d.Reason))
			}
		}
		if err := differ(got, want.letters); err != nil && until == forever {
			return fmt.Errorf("the dead letters of %s: %w", s.name, err)
		}
	}
	return nil
}

// differ compares two lists, whatever their order.
func differ[T comparable](got, want []T) error {
	surplus := map[T]int{}
	for _, x := range got {
		surplus[x]++
	}
	for _, x := range want {
		surplus[x]--
	}
	if maps.DeleteFunc(surplus, func(_ T, n int) bool { return n == 0 }); len(surplus) > 0 {
		return difference[T]{len(got), len(want), surplus}
	}
	return nil
}

type difference[T comparable] struct {
	got, want int
	surplus   map[T]int
}

func (d difference[T]) Error() string {
	return fmt.Sprintf("there are %d, want %d; too many, or below zero too few: %v", d.got, d.want, d.surplus)
}

// compareStates verifies the store, and compares its keys with those of a plain program. None may wait for anything.
func (s *stage) compareStates(want outcome) error {
	newest, got := s.verifyStore(), map[string]tally{}
	if newest == nil || s == s.r.shop {
		return nil
	}
	var waits error
	states, err := statesIn(s.place, newest, func(key string, h holding, wakes bool) {
		if got[key] = h.Tally; wakes {
			waits = fmt.Errorf("key %s still has a wake-up: %+v", key, h)
		}
	})
	if err = cmp.Or(err, waits); err == nil && !maps.Equal(got, want.states) {
		err = fmt.Errorf("they are %v, want %v", got, want.states)
	}
	return cmp.Or(err, s.compareTries(states))
}

// statesIn returns the states of a record, and calls a function with each.
func statesIn(
	store backend.Objects, rec *ledger.Record, each func(key string, h holding, wakes bool),
) (map[string]holding, error) {
	all := map[string]holding{}
	return all, ledger.Export(context.Background(), store, rec, func(_ vnode.ID, e vnode.Entry) error {
		var h holding
		err := holdings.Decode(e.Value, &h)
		all[string(e.Key)] = h
		each(string(e.Key), h, e.Wake != 0)
		return err
	})
}
