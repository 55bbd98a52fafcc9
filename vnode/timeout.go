package vnode

import (
	"fmt"
	"slices"
	"time"

	"github.com/sheaf-go/sheaf/internal/entities/extension"
	"github.com/sheaf-go/sheaf/internal/partition/stall"
	"github.com/sheaf-go/sheaf/internal/partition/step"
)

// A turn that does not return in time is left behind with its actor, its slice and its outbox. The next actor begins with the sealed slice, and
// rejects that event or wake-up when it comes again (I11).

// barredFor is for how many time-outs a key is barred. So one whose updates all block keeps epochs waiting for a small part of the time.
const barredFor = 20

// strikesToBar is the number of time-outs in close succession that bar a key.
const strikesToBar = 3

// timedTurns stands between an actor and the app's Update and Wake, if these have a time-out.
type timedTurns[K Key, E, S any] struct {
	actor *Actor[K, E, S]
	app   *App[K, E, S] // as the program gave it
	event E             // of the current turn, whose batch is used again if the turn is given up
}

// strikes lists the time-outs of a key that have followed each other closely.
type strikes struct {
	events []event // each once, however often it is replayed; at most as many as bar the key
	until  time.Time
}

// timeTurns gives an actor an app of its own, whose turns pass through its watch.
func timeTurns[K Key, E, S any](a *Actor[K, E, S]) {
	own := *a.app
	a.timed = &timedTurns[K, E, S]{actor: a, app: a.app}
	if own.Update = a.timed.update; own.Wake != nil {
		own.Wake = a.timed.wake
	}
	a.app, a.core.turn.steps.clock = &own, a.core.restartTimeout
}

func (x *timedTurns[K, E, S]) update(t *Turn, state *S, e E) error {
	a, c := x.actor, &x.actor.core
	x.event = e
	if len(c.poison.panics) > 0 || len(c.poison.strikes) > 0 {
		id := a.applying.event(c.index, c.keyNumber)
		if err := c.refuse(id, c.poison.panics[id].timedOut); err != nil {
			t.did |= untouched
			return err
		}
	}
	c.timedStep = keyStep{}
	c.watch.Turn()
	defer c.watch.Turn()
	return x.app.Update(t, state, e)
}

// refuse returns why the current turn is not tried: it has had a time-out, or its key is barred,
// since it has had several. Otherwise a backlog for that key would stop
// all sealing, one time-out after the other (I15).
func (a *actorCore) refuse(e event, timedOut bool) error {
	k, timeout := a.turns.currentKey(), a.watch.Timeout()
	had := a.poison.strikes[k]
	if time.Now().After(had.until) {
		had = strikes{}
	}
	switch n := len(had.events); {
	case timedOut:
		if n < strikesToBar && !slices.Contains(had.events, e) {
			had.events = append(had.events, e)
		}
		a.poison.strike(k, strikes{had.events, time.Now().Add(barredFor * timeout)})
		return fmt.Errorf("the update of key %#v was given up after %v: %w", k, timeout, stall.ErrTimeout)
	case n >= strikesToBar:
		until := had.until.UTC().Format(time.RFC3339)
		why := fmt.Errorf("key %#v takes no events until %s, since %d times %w", k, until, n, stall.ErrTimeout)
		return extension.Barred{Err: why}
	}
	return nil
}

func (x *timedTurns[K, E, S]) wake(t *Turn, k K, state *S) error {
	a, c := x.actor, &x.actor.core
	timedOut := len(c.poison.wakeups) > 0 && c.poison.wakeups[a.wakeup()].timedOut
	switch {
	case a.hooks != nil && (timedOut || len(c.poison.strikes) > 0): // an entity runs commands in its wake-ups
		id := event{position: uint64(a.waking.at), key: a.waking.nth}
		if err := c.refuse(id, timedOut); err != nil {
			return err
		}
	case timedOut:
		t.did |= untouched
		return c.gaveUp()
	}
	c.timedStep = keyStep{}
	c.watch.Turn()
	defer c.watch.Turn()
	return x.app.Wake(t, k, state)
}

func (a *actorCore) gaveUp() error {
	return fmt.Errorf("it was given up after %v: %w", a.watch.Timeout(), stall.ErrTimeout)
}

// restartTimeout gives each step of a turn a time-out of its own: one wake-up may run a whole backlog,
// and a step that blocks costs only itself. But where work waits after a fault, the whole turn does.
func (a *actorCore) restartTimeout(id step.ID) {
	a.watch.Turn()
	defer a.watch.Turn()
	a.timedStep = keyStep{id: id}
	if id != (step.ID{}) && !a.app.keepsFaults {
		a.timedStep.key = a.turns.currentKey()
	}
}
