package protovalue

import (
	"encoding"
	"encoding/json"
	"reflect"
	"slices"
	"strings"
	"sync"
)

// A value with messages inside is mixed. This file finds out which types are, and so how they are written.

var mixedTypes sync.Map //nolint:gochecknoglobals // the mixture of each reflect.Type, which never changes

// mixture says which messages package json would meet in the values of a type, other than through a
// method of the program.
type mixture int

const (
	noMessages mixture = iota
	// Package json gets the first try at the messages of package structpb, which write protobuf's JSON by
	// themselves, and at dead letters. Both fail for a value such as NaN.
	plainMessages
	anyMessages
)

// IsMixed reports whether package json would meet a pointer to a message in the values of a type.
func IsMixed(t reflect.Type) bool { return mixtureOf(t) != noMessages }

func mixtureOf(t reflect.Type) mixture {
	known, is := mixedTypes.Load(t)
	if !is {
		known = findMessages(t, map[reflect.Type]bool{})
		mixedTypes.Store(t, known)
	}
	return known.(mixture)
}

func findMessages(t reflect.Type, seen map[reflect.Type]bool) (found mixture) {
	switch {
	case IsPointer(t) && t.Elem().PkgPath() == "google.golang.org/protobuf/types/known/structpb", isLetterOfMessage(t):
		return plainMessages
	case IsPointer(t) && !hasOwnJSON(t.Elem()):
		return anyMessages
	case seen[t] || hasOwnJSON(t) || IsType(t):
		return noMessages
	}
	seen[t] = true
	switch t.Kind() {
	case reflect.Pointer, reflect.Slice, reflect.Array, reflect.Map:
		return findMessages(t.Elem(), seen)
	case reflect.Struct:
		for _, f := range JSONFields(t) {
			if f.IsExported() {
				found = max(found, findMessages(f.Type, seen))
			}
		}
	}
	return found
}

func hasOwnJSON(t reflect.Type) bool {
	return slices.ContainsFunc([]reflect.Type{
		reflect.TypeFor[json.Marshaler](), reflect.TypeFor[json.Unmarshaler](),
		reflect.TypeFor[encoding.TextMarshaler](), reflect.TypeFor[encoding.TextUnmarshaler](),
	}, reflect.PointerTo(t).Implements)
}

// isLetterOfMessage reports whether a type is a dead letter whose whole event is a message. Earlier
// releases wrote those with package json, and their readers must keep working; see [WritesPlain].
func isLetterOfMessage(t reflect.Type) bool {
	if t.PkgPath() != "github.com/sheaf-go/sheaf" || !strings.HasPrefix(t.Name(), "DeadLetter[") {
		return false
	}
	event, _ := t.FieldByName("Event")
	return IsType(event.Type.Elem())
}

// WritesPlain reports whether [ToJSON] leaves the value at a pointer to package json, as long as that
// can write it.
func WritesPlain(pointer any) bool {
	v := reflect.ValueOf(pointer).Elem()
	if !isLetterOfMessage(v.Type()) {
		return !IsType(v.Type()) && mixtureOf(v.Type()) != anyMessages
	}

	// A letter may be the only copy of its event. So it has the legacy form only if that loses nothing.
	event := v.FieldByName("Event")
	return event.IsNil() || !IsMixed(event.Type()) || survivesLegacyForm(messageIn(event.Interface()))
}

// hasProtobufJSON reports whether a type points to a message that gets protobuf's JSON inside another
// value. A method that the program has given a message comes first.
func hasProtobufJSON(t reflect.Type) bool { return IsPointer(t) && IsMixed(t) }
