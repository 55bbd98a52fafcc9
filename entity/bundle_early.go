package entity

import (
	"bytes"
	"reflect"
	"time"
	"unsafe"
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

func (p *Pending) isEarly() bool { return p.Timer != 0 && p.Since != 0 && p.From == "" }

// AwaitStart implements [inside.Turn].
func (b bundleTurn) AwaitStart(command any) bool {
	t := b.t
	if t.turn.Asked() || t.impatient || b.Require(earlyFeature) != nil {
		return false
	}
	since, until := t.Now().UnixMilli(), t.Now().Add(earlyWait)
	if t.ending != nothing && t.schedule[t.ending].Timer != 0 {
		due := &t.schedule[t.ending]
		since, until = due.Since, t.host.Settings().Started.Add(earlyGrace)
		if !due.isEarly() || until.UnixMilli() <= t.Now().UnixMilli() {
			return false
		}
	}

	e, err := t.part.of.encode(command)
	if err != nil || len(e.body) > maxBody {
		return false
	}
	waiting := 0
	for i, p := range t.schedule {
		if !p.isEarly() || i == t.ending {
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
	t.addTimer(Pending{At: until.UnixMilli(), Since: since, Name: e.name, Body: e.body})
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
	for i := range t.schedule {
		p := &t.schedule[i]
		if !p.isEarly() {
			continue
		}
		t.cancelled = append(t.cancelled, i)
		if err := t.runEarly(p, reflect.ValueOf(state).UnsafePointer()); err != nil {
			// It fails again in a turn of its own, and is reported like any other.
			t.addTimer(Pending{At: atOnce, Name: p.Name, Body: p.Body})
		}
	}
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
