package vnode

import (
	"time"
)

// A turn that returns an error changes nothing (I33). To copy every state before every turn would cost more than
// most updates, so how a turn is taken back depends on its state:
//
//	small and flat   the loop of turns copies it each time
//	any other        the first error restarts the vnode, whose turns are then careful for as long as errors come
//
// Entities take their own turns back, and so do the types of package window. See careful.go for careful turns.

// Bounds of the time without an error after which turns no longer copy their states.
const (
	shortestCopying = time.Minute
	longestCopying  = 24 * time.Hour
)

// copying says for how long turns copy their states. It outlives the activations of a vnode.
type copying struct {
	isOn  bool
	lasts time.Duration
	until time.Time
}

// begin follows an error whose turn had no copy. Errors that come just too seldom would each cost a restart, so
// the time doubles with each.
func (c *copying) begin() {
	c.lasts = min(max(2*c.lasts, shortestCopying), longestCopying)
	c.isOn = true
	c.prolong()
}

// prolong follows an error whose turn had a copy.
func (c *copying) prolong() {
	if c.isOn {
		c.until = time.Now().Add(c.lasts)
	}
}

// seal follows each seal. Between seals no turn has to look at the clock.
func (c *copying) seal() { c.isOn = c.isOn && time.Now().Before(c.until) }

// restarting is the panic that ends an activation, although the app has not panicked.
type restarting struct{}

// restartToUndo takes back the current turn, and with it all that is not sealed. It does not return.
func (a *actorCore) restartToUndo() {
	a.poison.copying.begin()
	panic(restarting{})
}

// isCareful reports whether each turn must be able to take itself back.
func (a *actorCore) isCareful() bool {
	return a.poison.careful() || a.poison.copying.isOn && a.app.undoes && !a.app.smallState
}

// mayHaveChanged reports whether the turn that has just returned an error may have left a change in its state.
// That of a new key goes with the key.
func (a *actorCore) mayHaveChanged() bool {
	return a.app.undoes && a.turn.existed && a.turn.did&untouched == 0
}

// undo follows a turn that has returned an error. If its state is small, before is the copy from its beginning.
func (a *Actor[K, E, S]) undo(state, before *S) {
	c := &a.core
	switch {
	case !c.mayHaveChanged():
	case c.app.smallState:
		*state = *before
		c.turn.did &^= keeps
	default:
		c.restartToUndo()
	}
}
