package vnode

import "reflect"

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
	if !isEmpty(reflect.ValueOf(state).Elem()) {
		t.did &^= deletes
	}
}

// isEmpty reports whether a value is zero, but for empty slices and maps. A codec may restore nil as such.
func isEmpty(v reflect.Value) bool {
	switch v.Kind() { //nolint:exhaustive // the others are only compared with zero
	case reflect.Slice, reflect.Map:
		return v.Len() == 0
	case reflect.Struct:
		for i := range v.NumField() {
			if !isEmpty(v.Field(i)) {
				return false
			}
		}
		return true
	default:
		return v.IsZero()
	}
}
