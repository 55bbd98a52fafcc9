package protovalue

import (
	"encoding"
	"encoding/json"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"sync"
)

// Package json cannot be told how to treat a foreign type. So a value with messages inside is taken
// apart level by level: package json gets a stand-in, in which the parts with messages are raw JSON.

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

// wireJSON stands for a message that protobuf's JSON cannot hold, such as an Any of an unknown type.
type wireJSON struct {
	Hex *string `json:"$hex"`
}

// keyedField is a field of a struct, or of one that it embeds.
type keyedField struct {
	reflect.StructField
	key     string
	options []string
}

// keyedFields returns the fields of a struct in the order of their declaration.
func keyedFields(t reflect.Type) (all []keyedField) {
	for key, f := range JSONFields(t) {
		all = append(all, keyedField{f, key, strings.Split(f.Tag.Get("json"), ",")[1:]})
	}
	slices.SortFunc(all, func(a, b keyedField) int { return slices.Compare(a.Index, b.Index) })
	return all
}

// standInFor returns a new struct with some fields, of which the mixed ones are raw JSON.
func standInFor(fields []keyedField) reflect.Value {
	flat := make([]reflect.StructField, len(fields))
	for i, f := range fields {
		tag := "json:" + strconv.Quote(f.key+","+strings.Join(f.options, ","))
		flat[i] = reflect.StructField{Name: "F" + strconv.Itoa(i), Type: f.Type, Tag: reflect.StructTag(tag)}
		if IsMixed(f.Type) {
			flat[i].Type = reflect.TypeFor[json.RawMessage]()
		}
	}
	return reflect.New(reflect.StructOf(flat)).Elem()
}

// rawMapFor returns the type of a map with the same keys, and raw JSON as values.
func rawMapFor(t reflect.Type) reflect.Type {
	return reflect.MapOf(t.Key(), reflect.TypeFor[json.RawMessage]())
}

// exposed returns an addressable field for reading and writing. An embedded struct with a name in
// its tag has JSON, even if it is not exported.
func exposed(field reflect.Value) reflect.Value {
	return reflect.NewAt(field.Type(), field.Addr().UnsafePointer()).Elem()
}
