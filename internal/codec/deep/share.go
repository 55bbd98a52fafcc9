package deep

import (
	"reflect"
	"time"
)

// MayShare reports whether a value of one type can take a map, a slice or a pointer from a value of another, or point
// to an element of its slices. It cannot see what is behind a field that is an interface or a function.
func MayShare(taker, giver reflect.Type) bool {
	takes := referencesIn(taker)
	for r := range referencesIn(giver) {
		if takes[r] || r.kind == reflect.Slice && takes[referenceType{reflect.Pointer, r.elem}] {
			return true
		}
	}
	return false
}

// referenceType is a type of map, slice or pointer without its name, which an assignment may change.
type referenceType struct {
	kind reflect.Kind
	elem reflect.Type
}

func referencesIn(root reflect.Type) map[referenceType]bool {
	found := map[referenceType]bool{}
	seen := map[reflect.Type]bool{reflect.TypeFor[time.Time](): true} // nothing changes its zone
	var visit func(reflect.Type)
	visit = func(t reflect.Type) {
		if seen[t] {
			return
		}
		seen[t] = true
		switch t.Kind() {
		case reflect.Map, reflect.Slice, reflect.Pointer:
			found[referenceType{t.Kind(), t.Elem()}] = true
			visit(t.Elem())
		case reflect.Array:
			visit(t.Elem())
		case reflect.Struct:
			for f := range t.Fields() {
				visit(f.Type)
			}
		}
	}
	visit(root)
	return found
}
