package sheaftest

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sheaf-go/sheaf"
)

// LawError describes a law that an app breaks.
type LawError struct {
	Law    string // the law
	Detail string // how the app breaks it
	Seed   uint64 // the seed that repeats the failure
	Events []string
}

func (e *LawError) Error() string {
	s := fmt.Sprintf("broken law: %s\n  %s", e.Law, e.Detail)
	if len(e.Events) > 0 {
		s += "\n  after the events:\n    " + strings.Join(e.Events, "\n    ")
	}
	return s + fmt.Sprintf("\n  found again with sheaftest.Seed(%d)", e.Seed)
}

func broken(law, detail string, args ...any) error {
	return &LawError{Law: law, Detail: fmt.Sprintf(detail, args...)}
}

// Laws checks an app for results that a crash or a replay could change. The function gen draws the events, and must
// depend on its Rand alone. Keys should repeat, so that states grow. Laws fails the test with the first law that the
// app breaks:
//
//   - KeyOf, or KeysOf, depends on the event alone.
//   - An update depends on its arguments alone, not on time, chance or other variables, and does not change its event.
//   - With App.ChecksFirst, an update that returns an error leaves the state unchanged.
//   - No update panics, not even to reject an event.
//   - A state that was encoded and decoded is equal to the original and behaves like it. Types with a method
//     Equal are compared with it, others field by field. Updates that rely on a stored time being in
//     time.Local, or on two pointers to one value, break this law once the drawn events lead to another state,
//     error or message.
//   - Equal values have equal bytes. A decoded value shares no memory with the bytes. Encoders append.
//   - A fold gives the same result in any order of keys, and changes no state.
//   - If the keys are grouped in any way, and the partial results of the groups are merged in order into the zero result, the
//     result is the fold of all keys. Vnodes rely on this to fold only keys near changed ones.
//   - No codec, fold or merge panics or fails.
//   - If keys send events, no event causes more than 100,000 others.
//
// Laws is stricter than a running app. There an update may read the clock or random numbers, since only one of its
// runs is committed.
//
// Laws runs in a bubble of [testing/synctest], and must not be called from one.
//
// An update may use Turn.Now. If it reads a view, keep that unchanged during the test. If it needs
// a random number, draw that in gen, and put it into the event. Let gen also draw events that get
// rejected, and dates around a change to daylight saving time. If the app has a DeadLetter or a
// RejectTo, only Laws fails the test for a state that cannot be stored.
func Laws[K sheaf.Key, E, S any](t *testing.T, app sheaf.App[K, E, S], gen func(*rand.Rand) E, opts ...Option) {
	t.Helper()
	if err := checkLaws(t, app, gen, opts...); err != nil {
		t.Fatal(err)
	}
}

func checkLaws[K sheaf.Key, E, S any](t *testing.T, app sheaf.App[K, E, S], gen func(*rand.Rand) E, opts ...Option) (err error) {
	o := optionsOf(opts, options{seed: 1, runs: 100, events: 60})
	synctest.Test(t, func(*testing.T) {
		for i := range o.runs {
			run := lawRun[K, E, S]{subject: subjectOf(app), gen: gen, seed: o.seed + uint64(i)}
			if err = run.find(1 + rand.New(rand.NewPCG(run.seed, 0)).IntN(max(1, o.events))); err != nil {
				return
			}
		}
	})
	return err
}

// lawRun checks all laws on the events of one seed.
type lawRun[K sheaf.Key, E, S any] struct {
	subject[K, E, S]
	gen  func(*rand.Rand) E
	seed uint64
}

// find checks the laws on n events. If a law is broken, it removes events as long as the same law stays broken.
func (l *lawRun[K, E, S]) find(n int) error {
	if err := l.types(); err != nil {
		return l.report(err, nil)
	}
	chosen := make([]int, n)
	for i := range chosen {
		chosen[i] = i
	}
	err := l.check(chosen)
	if err == nil {
		return nil
	}
	for i := len(chosen) - 1; i >= 0; i-- {
		fewer := slices.Delete(slices.Clone(chosen), i, i+1)
		if e := l.check(fewer); e != nil && lawOf(e) == lawOf(err) {
			chosen, err = fewer, e
		}
	}
	return l.report(err, chosen)
}

const noFailure = "no function of the app panics or fails"

func lawOf(err error) string {
	if e, ok := errors.AsType[*LawError](err); ok {
		return e.Law
	}
	return noFailure
}

func (l *lawRun[K, E, S]) report(err error, chosen []int) error {
	e, ok := errors.AsType[*LawError](err)
	if !ok {
		e = &LawError{Law: noFailure, Detail: err.Error()}
	}
	e.Seed = l.seed
	for _, event := range l.events(chosen) {
		e.Events = append(e.Events, fmt.Sprintf("%+v", event))
	}
	return e
}

// events draws the chosen events. Each has its own Rand, so every call returns equal new events.
func (l *lawRun[K, E, S]) events(chosen []int) []E {
	out := make([]E, len(chosen))
	for i, n := range chosen {
		out[i] = l.gen(rand.New(rand.NewPCG(l.seed, uint64(n)+2)))
	}
	return out
}

// types checks the laws that do not depend on events.
func (l *lawRun[K, E, S]) types() error {
	if err := checkType("state", l.StateCodec); err != nil {
		return err
	}
	for _, o := range l.Outputs {
		if err := checkFaults("message", o.Faults); err != nil {
			return err
		}
	}
	return nil
}

// check checks every law on the chosen events.
func (l *lawRun[K, E, S]) check(chosen []int) error {
	events, again := l.events(chosen), l.events(chosen)
	if !same(events, again) {
		return broken("the generator depends on its Rand alone", "it drew %+v, and from the same Rand %+v", events, again)
	}
	first, err := l.play(events, false)
	if err != nil {
		return err
	}
	if !same(events, again) {
		return broken("an update leaves its event as it was", "the events were %+v, after the updates they are %+v", again, events)
	}
	if err := l.states(first); err != nil {
		return err
	}
	<-time.After(12345*time.Hour + 678*time.Millisecond) // updates must not depend on the time; in a bubble this takes no time
	play := func(restart bool) (*model[K, E, S], error) { return l.play(l.events(chosen), restart) }
	second, err := play(false)
	if err != nil {
		return err
	}
	if err := compare("an update depends on its arguments alone", first.log, second.log); err != nil {
		return err
	}
	if err := checkRestarts(second, play); err != nil {
		return err
	}
	return l.results(first)
}

func (l *lawRun[K, E, S]) play(events []E, restart bool) (*model[K, E, S], error) {
	m := l.model(lawCapacity)
	m.restart, m.now = restart, time.Date(2000, 1, 1, 0, 0, 0, 0, time.UTC) // the turn is an argument, so it is the same in each run
	for i, e := range events {
		if err := m.apply("laws", uint64(i)+1, e); err != nil {
			return nil, err
		}
	}
	return m, nil
}

// lawCapacity is the number of vnodes in the turns of updates.
const lawCapacity = 256

// compare checks that the same events had the same effects twice.
func compare[K sheaf.Key](law string, x, y []step[K]) error {
	for i := range min(len(x), len(y)) {
		if x[i] != y[i] {
			return broken(law, "update %d: first %v, then %v", i+1, x[i], y[i])
		}
	}
	if len(x) != len(y) {
		return broken("KeyOf depends on the event alone", "the same events led to %d updates, and then to %d", len(x), len(y))
	}
	return nil
}

// states checks the laws of the state codec on every state.
func (l *lawRun[K, E, S]) states(m *model[K, E, S]) error {
	for _, k := range m.live() {
		if err := checkCodec("state", l.StateCodec, m.states[k]); err != nil {
			return err
		}
	}
	return nil
}
