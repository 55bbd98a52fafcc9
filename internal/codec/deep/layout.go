// Package deep measures and copies the memory that an event refers to: its strings, slices, maps, pointers and interfaces.
//
// An event may also refer to things that are not its data, and that other goroutines use. These are neither measured nor copied:
//   - channels, functions and errors;
//   - a struct that holds a lock or an atomic, unless it is a protobuf message;
//   - a struct with unexported fields of another package than the event's, such as a time, a context or a connection, unless that is
//     math/big or bytes;
//   - a field with the tag `sheaf:"shared"`.
package deep

import (
	"reflect"
	"slices"

	"google.golang.org/protobuf/proto"
)

// layout says where the values of a type refer to other memory. A type that refers to none has the layout nil.
type layout struct {
	typ       reflect.Type
	kind      reflect.Kind
	message   bool // a pointer to a protobuf message
	key, elem *layout
	fields    []field
}

type field struct {
	offset uintptr
	*layout
}

// layouts makes the layouts of the types within one type of events.
type layouts struct {
	home string // package of the events
	made map[reflect.Type]*layout
}

func newLayouts(event reflect.Type) layouts {
	for event.Name() == "" && slices.Contains([]reflect.Kind{reflect.Pointer, reflect.Slice, reflect.Array, reflect.Map}, event.Kind()) {
		event = event.Elem()
	}
	return layouts{home: event.PkgPath(), made: map[reflect.Type]*layout{}}
}

func (all layouts) of(t reflect.Type) *layout {
	if l, known := all.made[t]; known {
		return l
	}
	l := &layout{typ: t, kind: t.Kind()}
	all.made[t] = l // a type may contain itself
	if !all.fill(l) {
		all.made[t] = nil
	}
	return all.made[t]
}

// fill completes a layout, and reports whether its type refers to any data.
func (all layouts) fill(l *layout) bool {
	t := l.typ
	switch l.kind {
	case reflect.String, reflect.Interface:
		return t != reflect.TypeFor[error]()
	case reflect.Pointer:
		if l.message = IsMessage(t); l.message {
			return true
		}
		if all.opaque(t.Elem()) || t.Implements(reflect.TypeFor[error]()) {
			return false
		}
	case reflect.Map:
		l.key = all.of(t.Key())
	case reflect.Slice, reflect.Array:
		if synchronized(t.Elem()) {
			return false
		}
	case reflect.Struct:
		l.fields = all.fieldsOf(t)
		return len(l.fields) > 0
	default:
		return false
	}
	l.elem = all.of(t.Elem())
	return l.kind != reflect.Array || l.elem != nil
}

func (all layouts) fieldsOf(t reflect.Type) (out []field) {
	if all.opaque(t) {
		return nil
	}
	for f := range t.Fields() {
		if f.Tag.Get("sheaf") != "shared" && all.of(f.Type) != nil {
			out = append(out, field{f.Offset, all.of(f.Type)})
		}
	}
	return out
}

// opaque reports whether only its own package knows how to copy a type.
func (all layouts) opaque(t reflect.Type) bool {
	if t.Kind() == reflect.Struct {
		for f := range t.Fields() {
			if !slices.Contains([]string{"", all.home, "math/big", "bytes"}, f.PkgPath) {
				return true
			}
		}
	}
	return synchronized(t)
}

// synchronized reports whether a value holds a lock or an atomic in its own memory.
func synchronized(t reflect.Type) bool {
	switch {
	case t.PkgPath() == "sync" || t.PkgPath() == "sync/atomic":
		return true
	case t.Kind() == reflect.Array:
		return synchronized(t.Elem())
	case t.Kind() == reflect.Struct:
		return slices.ContainsFunc(slices.Collect(t.Fields()), func(f reflect.StructField) bool { return synchronized(f.Type) })
	}
	return false
}

// IsMessage reports whether a pointer is a generated protobuf message, and not to a struct that embeds one.
func IsMessage(t reflect.Type) bool {
	return t.Implements(reflect.TypeFor[proto.Message]()) && t.Elem().Kind() == reflect.Struct &&
		!slices.ContainsFunc(slices.Collect(t.Elem().Fields()), func(f reflect.StructField) bool { return f.Anonymous })
}

// mutable reports whether a value refers to memory that a program can change: to more than strings.
func (l *layout) mutable() bool {
	switch {
	case l == nil || l.kind == reflect.String:
		return false
	case l.kind == reflect.Array:
		return l.elem.mutable()
	case l.kind == reflect.Struct:
		return slices.ContainsFunc(l.fields, func(f field) bool { return f.mutable() })
	}
	return true
}
