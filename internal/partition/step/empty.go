package step

import "reflect"

// Absence is a flag by which a part of a state remembers that it has ended. It keeps no key alive.
type Absence bool

// IsEmpty gets a pointer to a state, and reports whether that is zero, but for an [Absence] and for empty slices
// and maps. A codec may restore nil as such.
func IsEmpty(state any) bool { return isEmpty(reflect.ValueOf(state).Elem()) }

func isEmpty(v reflect.Value) bool {
	switch v.Kind() { //nolint:exhaustive // the others are only compared with zero
	case reflect.Slice, reflect.Map:
		return v.Len() == 0
	case reflect.Bool:
		return !v.Bool() || v.Type() == reflect.TypeFor[Absence]()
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
