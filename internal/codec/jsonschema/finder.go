package jsonschema

import (
	"encoding/json"
	"iter"
	"reflect"
	"strings"
	"sync"
	"unicode"
)

// A field with the tag sheaf:"readonly" is no input.
const tagKey, readOnly = "sheaf", "readonly"

// isReadOnly also takes other spellings and further words, since a tag that is ignored would protect nothing.
func isReadOnly(f reflect.StructField) bool {
	words := strings.FieldsFunc(f.Tag.Get(tagKey), func(r rune) bool { return !unicode.IsLetter(r) })
	return strings.Contains(strings.ToLower(strings.Join(words, "")), readOnly)
}

// Finder finds some fields, at any depth of what JSON reaches. It is safe for concurrent use.
type Finder struct {
	isWanted func(owner reflect.Type, f reflect.StructField) bool
	isOutput bool     // so an interface may hold anything, and a method MarshalJSON may hide the fields
	reach    sync.Map // of reflect.Type to reach
}

// ReadOnly returns a finder of the fields that a client must not set.
func ReadOnly() *Finder {
	return &Finder{isWanted: func(_ reflect.Type, f reflect.StructField) bool { return isReadOnly(f) }}
}

// SagaFailures returns a finder of the texts of errors in the state of a saga, which a client must not see.
func SagaFailures() *Finder {
	isFailure := func(owner reflect.Type, f reflect.StructField) bool { return isOfSaga(owner) && f.Name == "Failure" }
	return &Finder{isWanted: isFailure, isOutput: true}
}

// isOfSaga goes by name, so that a program without sagas need not link them.
func isOfSaga(t reflect.Type) bool {
	return t.PkgPath() == "github.com/sheaf-go/sheaf/saga" && (t.Name() == "State" || t.Name() == "StepState")
}

// reach says whether the values of a type have a wanted field.
type reach uint8

const (
	never    reach = iota
	possibly       // within an interface, or a type that encodes itself
	declared
)

// IsDeclaredIn reports whether a type has such a field.
func (f *Finder) IsDeclaredIn(t reflect.Type) bool { return f.reachOf(t) == declared }

// MayBeIn also allows for the interfaces in a type.
func (f *Finder) MayBeIn(t reflect.Type) bool { return f.reachOf(t) != never }

func (f *Finder) reachOf(t reflect.Type) reach {
	known, isKnown := f.reach.Load(t)
	if !isKnown {
		known = f.search(t, map[reflect.Type]bool{})
		f.reach.Store(t, known)
	}
	return known.(reach)
}

func (f *Finder) search(t reflect.Type, seen map[reflect.Type]bool) (found reach) {
	if seen[t] {
		return never
	}
	seen[t] = true
	found = f.searchWithin(t, seen)
	if f.isOutput && reflect.PointerTo(t).Implements(reflect.TypeFor[json.Marshaler]()) {
		return min(found, possibly)
	}
	return found
}

func (f *Finder) searchWithin(t reflect.Type, seen map[reflect.Type]bool) (found reach) {
	switch kind := t.Kind(); {
	case kind == reflect.Interface && f.isOutput:
		return possibly
	case kind == reflect.Pointer, kind == reflect.Slice, kind == reflect.Array, kind == reflect.Map:
		return f.search(t.Elem(), seen)
	case kind != reflect.Struct:
		return never
	}
	for field := range t.Fields() {
		switch {
		case !isInJSON(field):
		case f.isWanted(t, field):
			return declared
		default:
			found = max(found, f.search(field.Type, seen))
		}
	}
	return found
}

func isInJSON(f reflect.StructField) bool {
	return (f.IsExported() || f.Anonymous) && f.Tag.Get("json") != "-"
}

// SetIn yields the names and values of such fields in a value, unless they are zero.
func (f *Finder) SetIn(v reflect.Value) iter.Seq2[string, reflect.Value] {
	return func(yield func(string, reflect.Value) bool) {
		w := walk{Finder: f, yield: yield, seen: map[place]bool{}}
		w.through(v)
	}
}

// walk is one search of a value. Its methods report false once yield has.
type walk struct {
	*Finder
	yield func(string, reflect.Value) bool
	seen  map[place]bool // a type that encodes itself may have a cycle
}

type place struct {
	of      reflect.Type
	address uintptr
	length  int
}

func (w walk) through(v reflect.Value) bool {
	if !v.IsValid() || !w.MayBeIn(v.Type()) || w.hasSeen(v) {
		return true
	}
	if v.Kind() == reflect.Pointer || v.Kind() == reflect.Interface {
		return w.through(v.Elem())
	}
	if v.Kind() == reflect.Struct {
		return w.throughFields(v)
	}
	for _, element := range v.Seq2() {
		if !w.through(element) {
			return false
		}
	}
	return true
}

func (w walk) hasSeen(v reflect.Value) bool {
	at := place{of: v.Type()}
	switch kind := v.Kind(); {
	case kind == reflect.Slice:
		at.length = v.Len()
	case kind != reflect.Pointer && kind != reflect.Map:
		return false
	}
	at.address = v.Pointer()
	wasSeen := w.seen[at]
	w.seen[at] = true
	return wasSeen
}

func (w walk) throughFields(v reflect.Value) bool {
	for field, value := range v.Fields() {
		if !isInJSON(field) {
			continue
		}
		isSet := !value.IsZero() && w.isWanted(v.Type(), field)
		if isSet && !w.yield(field.Name, value) || !w.through(value) {
			return false
		}
	}
	return true
}
