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
func (s *steps) Wake(part any) int64 {
	// A part that has asked in this turn may have become empty by now.
	if s.vnode == nil || s.turn.did&setsWake != 0 || s.usesOther(part) {
		return 0
	}
	return int64(s.vnode.turns.pendingWake())
}

// usesOther reports whether the state of the turn has another part that is in use.
func (s *steps) usesOther(part any) bool {
	if s.nested.state != nil {
		state := s.nested.state.Pointer()
		parts := step.PartsOf(state)
		return parts.AreSeveral() && parts.UsesOther(state, part)
	}
	if s.vnode == nil {
		return false
	}
	if s.parts == nil {
		s.parts = step.PartsOf(s.vnode.turns.currentState())
	}

	// Most types have one part, and so their turns never pay for the search of the key.
	return s.parts.AreSeveral() && s.parts.UsesOther(s.vnode.turns.currentState(), part)
}

// currentState returns a pointer to the state of the current key.
func (a *Actor[K, E, S]) currentState() any {
	k := a.key()
	state, _ := a.slice.Get(a.app.Keys.Hash(k), k)
	return state
}
