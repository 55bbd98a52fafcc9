package vnode

import "github.com/sheaf-go/sheaf/internal/partition/step"

// Package window sees only its own part of a state, and must not take a balance beside it along with the last
// window. So it only releases the key, which goes if the whole state is empty at the end of the turn.

// Release implements [step.Host].
func (s *steps) Release() {
	t := s.turn
	if !t.Deleted() {
		t.did |= deletes | releases | setsWake
		t.wake = 0
	}
}

// KeepUnlessEmpty follows the app's function, and gets a pointer to the state. It takes the deletion of a released
// key back if something is left in that.
func KeepUnlessEmpty(t *Turn, state any) {
	if t.did&releases == 0 {
		return
	}
	t.did &^= releases
	if !step.IsEmpty(state) {
		t.did &^= deletes
	}
}
