package deep

import (
	"reflect"
	"time"
)

// MayShare reports whether values of two types can refer to the same map, slice or pointer. It cannot see what is
// behind a field that is an interface or a function.
func MayShare(a, b reflect.Type) bool {
	inA := referencesIn(a)
	for r := range referencesIn(b) {
		if inA[r] {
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
