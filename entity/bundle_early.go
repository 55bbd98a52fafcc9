package entity

import (
	"bytes"
	"cmp"
	"reflect"
	"slices"
	"time"
	"unsafe"

	"github.com/sheaf-go/sheaf/internal/record/layout"
	"github.com/sheaf-go/sheaf/internal/record/steer"
)

// A signal or a cancel may overtake the start of its saga. It then waits as a timer of that entity,
// which differs from others by its field Since. The start runs it in its own turn, so no later command
// overtakes it. If the timer is due first, the command is refused after all.

const (
	earlyWait  = time.Hour
	earlyGrace = time.Minute // after an outage, in which the start could not arrive
	mostEarly  = 64          // different commands that wait for one saga; further ones are refused

	earlyFeature = "signals and cancels that wait for the start of their saga"
)

func (p *Pending) isEarly() bool { return p.Timer != 0 && p.Since != 0 && p.isTimer() }

// AwaitStart implements [inside.Turn].
func (b bundleTurn) AwaitStart(command any) bool {
	t := b.t
	if t.turn.Asked() || t.impatient || b.Require(layout.Level7, earlyFeature) != nil {
		return false
	}
	if t.ending != nothing && t.schedule[t.ending].Timer != 0 {
		return t.prolongEarly(t.schedule[t.ending])
	}

	e, err := t.part.of.encode(command)
	if err != nil || len(e.body) > maxBody {
		return false
	}
	waiting := 0
	for _, p := range t.schedule {
		if !p.isEarly() {
			continue
		}
		if p.Name == e.name && bytes.Equal(p.Body, e.body) {
			return true // a repeat
		}
		waiting++
	}
	if waiting >= mostEarly {
		return false
	}
	now := t.Now().UnixMilli()
	t.addTimer(Pending{At: now + earlyWait.Milliseconds(), Since: now, Name: e.name, Body: e.body})
	return true
}

// prolongEarly follows a timer that is due, and reports whether it waits on for a start that has had no
// chance. The start may follow a call of any type, as in the parent of a child, so each pause counts.
func (t *Turn) prolongEarly(due Pending) bool {
	now := t.Now().UnixMilli()
	until := t.host.Settings().Started.Add(earlyGrace).UnixMilli()
	steering := t.host.Record().Steering()
	for _, resume := range steering.Resumes {
		until = max(until, resume.At+earlyWait.Milliseconds())
	}
	if slices.ContainsFunc(steering.Pauses, func(p steer.Pause) bool { return p.Why != "" }) {
		until = now + earlyWait.Milliseconds()
	}
	if !due.isEarly() || until <= now {
		return false
	}
	due.At = until // it keeps its number, and so its place among the others
	t.added = append(t.added, staged{due, due.head()})
	return true
}

// addTimer stages a timer of the entity to itself.
func (t *Turn) addTimer(p Pending) {
	t.timers++
	p.To = t.key
	p.Timer = t.timers
	t.added = append(t.added, staged{Pending: p})
}

// RunEarly implements [inside.Turn].
func (b bundleTurn) RunEarly(state any) {
	t := b.t
	for _, i := range t.earlyByArrival() {
		p := &t.schedule[i]
		t.cancelled = append(t.cancelled, i)
		if err := t.runEarly(p, reflect.ValueOf(state).UnsafePointer()); err != nil {
			// It fails again in a turn of its own, and is reported like any other.
			t.addTimer(Pending{At: atOnce, Name: p.Name, Body: p.Body})
		}
	}
}

// earlyByArrival returns the indexes of the commands that wait. The schedule has them in another order
// if some were prolonged.
func (t *Turn) earlyByArrival() (early []int) {
	for i := range t.schedule {
		if t.schedule[i].isEarly() {
			early = append(early, i)
		}
	}
	slices.SortFunc(early, func(a, b int) int { return cmp.Compare(t.schedule[a].Timer, t.schedule[b].Timer) })
	return early
}

func (t *Turn) runEarly(p *Pending, state unsafe.Pointer) error {
	x, err := t.list.named(t.key, p.Name)
	if err != nil {
		return err
	}
	j, err := x.decode(t.key, p.command(t.key), t.host.Settings().Version)
	if err != nil {
		return err
	}
	return j.run(t, unsafe.Pointer(&state))
}
