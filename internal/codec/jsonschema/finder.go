package jsonschema

import (
	"encoding/json"
	"reflect"
	"sync"
)

// A field with the tag sheaf:"readonly" is no input.
const tagKey, readOnly = "sheaf", "readonly"

// Finder finds some fields, at any depth of what JSON reaches. It is safe for concurrent use.
type Finder struct {
	isWanted func(owner reflect.Type, f reflect.StructField) bool
	isOutput bool     // so an interface may hold anything, and a method MarshalJSON hides the fields
	reach    sync.Map // of reflect.Type to reach
}

// ReadOnly returns a finder of the fields that a client must not set.
func ReadOnly() *Finder {
	return &Finder{isWanted: func(_ reflect.Type, f reflect.StructField) bool { return f.Tag.Get(tagKey) == readOnly }}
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
	possibly       // within an interface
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
	if seen[t] || f.isOutput && t.Kind() != reflect.Interface && t.Implements(reflect.TypeFor[json.Marshaler]()) {
		return never
	}
	seen[t] = true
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

// SetIn returns the name of such a field that is not zero in a value; empty if there is none. The value must
// have a form in JSON, and so no cycle.
func (f *Finder) SetIn(v reflect.Value) (name string) {
	if !v.IsValid() || !f.MayBeIn(v.Type()) {
		return ""
	}
	if v.Kind() == reflect.Pointer || v.Kind() == reflect.Interface {
		return f.SetIn(v.Elem())
	}
	if v.Kind() == reflect.Struct {
		return f.setInStruct(v)
	}
	for _, element := range v.Seq2() {
		if name = f.SetIn(element); name != "" {
			break
		}
	}
	return name
}

func (f *Finder) setInStruct(v reflect.Value) string {
	for field, value := range v.Fields() {
		if !isInJSON(field) {
			continue
		}
		if f.isWanted(v.Type(), field) && !value.IsZero() {
			return field.Name
		}
		if name := f.SetIn(value); name != "" {
			return name
		}
	}
	return ""
}
