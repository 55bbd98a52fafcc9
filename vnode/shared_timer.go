package vnode

import "github.com/sheaf-go/sheaf/internal/partition/step"

// The parts of a state share the timer of their key; see [step.Parts]. While several are in use, a turn only brings
// that timer forward, since it need not call them all. The app's Wake calls them all, and each then asks again.

// nestedTurn has what the parts within an inner turn share.
type nestedTurn struct {
	state step.State
	wake  int64
}

// Shared implements [step.Host].
func (s *steps) Shared(part any) int64 {
	switch t := s.turn; {
	case !s.usesOther(part):
		return 0
	case t.did&setsWake != 0:
		return int64(t.wake)
	case s.nested.state != nil:
		return s.nested.wake
	case t.origin == "" || !t.existed: // the timer is the one that runs, or the key is new
		return 0
	}
	return int64(s.vnode.turns.pendingWake())
}

// Wake implements [step.Host].
func (s *steps) Wake() int64 {
	// The timer may be that of another part, even of one that has become empty since it asked.
	if s.vnode == nil || s.turn.did&setsWake != 0 || s.partsOfState().AreSeveral() {
		return 0
	}
	return int64(s.vnode.turns.pendingWake())
}

// usesOther reports whether the state of the turn has another part that is in use.
func (s *steps) usesOther(part any) bool {
	switch {
	case s.nested.state == nil && s.vnode == nil:
		return false
	case !s.partsOfState().AreSeveral(): // as most types, whose turns so never pay for the search of the key
		return false
	}
	return s.partsOfState().UsesOther(s.stateOfTurn(), part)
}

// stateOfTurn returns a pointer to the state of the inner turn, or else to that of the current key.
func (s *steps) stateOfTurn() any {
	if s.nested.state != nil {
		return s.nested.state.Pointer()
	}
	return s.vnode.turns.currentState()
}

func (s *steps) partsOfState() *step.Parts {
	if s.nested.state != nil {
		return step.PartsOf(s.stateOfTurn())
	}
	if s.parts == nil {
		s.parts = step.PartsOf(s.stateOfTurn())
	}
	return s.parts
}

// currentState returns a pointer to the state of the current key.
func (a *Actor[K, E, S]) currentState() any {
	k := a.key()
	state, _ := a.slice.Get(a.app.Keys.Hash(k), k)
	return state
}
