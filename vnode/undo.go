package vnode

import (
	"time"

	"github.com/sheaf-go/sheaf/internal/partition/step"
)

// A turn that returns an error changes nothing (I33). To copy every state before every turn would cost more than
// most updates, so how a turn is taken back depends on its state:
//
//	small and flat   the loop of turns copies it each time
//	any other        the first error restarts the vnode, whose turns are then careful for as long as errors come
//
// To copy a growing state before each turn would cost the square of their number. So the copies of large states
// end once they have cost about as much as a restart, and only a turn that has caused one still gets its copy.
//
// Entities take their own turns back, and so do the types of package window. See careful.go for careful turns.

// Bounds of the time without an error after which turns no longer copy their states.
const (
	shortestCopying = time.Minute
	longestCopying  = 24 * time.Hour
)

const (
	// cheapCopy is the size in bytes up to which a copy costs little more than its turn.
	cheapCopy = 4 << 10
	// copiesPerError is the bytes of larger copies that follow an error. They take about as long as a restart.
	copiesPerError = 8 << 20
)

// copying says for how long turns copy their states. It outlives the activations of a vnode.
type copying struct {
	isOn  bool
	lasts time.Duration
	until time.Time

	spent  int              // bytes of large copies since the last error
	failed map[step.ID]bool // the turns whose errors have restarted the vnode since the last seal
}

// begin follows an error whose turn had no copy. Errors that come just too seldom would each cost a restart, so
// the time doubles with each.
func (c *copying) begin(turn step.ID) {
	if c.failed == nil {
		c.failed = map[step.ID]bool{}
	}
	c.failed[turn] = true
	c.lasts = min(max(2*c.lasts, shortestCopying), longestCopying)
	c.isOn = true
	c.prolong()
}

// prolong follows an error whose turn had a copy.
func (c *copying) prolong() {
	c.spent = 0
	if c.isOn {
		c.until = time.Now().Add(c.lasts)
	}
}

// weigh follows a copy of some bytes.
func (c *copying) weigh(bytes int) {
	if c.isOn && bytes > cheapCopy {
		c.spent += bytes
	}
}

// spares reports whether a turn goes without its copy, since those before it have cost enough. Each restart allows
// more, because it applies all unsealed events again.
func (c *copying) spares(turn step.ID) bool {
	return c.spent > copiesPerError*max(1, len(c.failed)) && !c.failed[turn]
}

// seal follows each seal. Between seals no turn has to look at the clock.
func (c *copying) seal() {
	c.isOn = c.isOn && time.Now().Before(c.until)
	c.failed = nil
}

// eventID names the event of a turn.
func (t *Turn) eventID() step.ID { return step.ID{Kind: step.Event, Name: t.origin, N: t.position} }

// sparesCopy reports whether the current event needs no careful turn after all.
func (a *actorCore) sparesCopy() bool {
	return !a.poison.careful() && a.poison.copying.spares(a.turn.eventID())
}

// restarting is the panic that ends an activation, although the app has not panicked.
type restarting struct{}

// restartToUndo takes back the current turn, and with it all that is not sealed. It does not return.
func (a *actorCore) restartToUndo(turn step.ID) {
	a.poison.copying.begin(turn)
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
		c.restartToUndo(c.turn.eventID())
	}
}
