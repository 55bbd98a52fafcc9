package protovalue

import (
	"encoding/json"
	"reflect"
	"slices"
	"strings"
)

// A saga's signal sets the fields that its JSON has, but a value in Go cannot tell a zero from a field that is left
// out. So the readers name the zeros in the signal. A method UnmarshalJSON could do that too, but would hide the fields
// of the signal from schemas, and from the check for unknown ones.

const sagaPackage = "github.com/sheaf-go/sheaf/saga"

// isSignal reports whether a type is a saga.Signal.
func isSignal(t reflect.Type) bool {
	return t.PkgPath() == sagaPackage && strings.HasPrefix(t.Name(), "Signal[")
}

// NameZeros follows the reading of JSON into the value at a pointer. If that is a signal without Fields, NameZeros
// fills these, and returns true.
//
// It names only the zeros. So a hook that clears a field of the signal still leaves that of the saga alone.
func NameZeros(text []byte, pointer any) bool {
	signal := reflect.ValueOf(pointer).Elem()
	if !isSignal(signal.Type()) || !signal.FieldByName("Fields").IsNil() {
		return false
	}
	var given struct{ Set json.RawMessage }
	if json.Unmarshal(text, &given) != nil {
		return false
	}
	z := zeros{names: []string{}}
	z.add(given.Set, signal.FieldByName("Set"), "")
	if z.hasState {
		return false // a program has written a whole value, whose zeros say nothing
	}
	slices.Sort(z.names) // equal requests must have equal bytes
	signal.FieldByName("Fields").Set(reflect.ValueOf(slices.Compact(z.names)))
	return true
}

// zeros collects the fields of a saga that an object has, and leaves zero.
type zeros struct {
	names    []string // in Go, as in "Address.City"
	hasState bool     // it has the saga.State, or a field of that
}

// add takes the object of a struct whose fields have a prefix.
func (z *zeros) add(object []byte, v reflect.Value, prefix string) {
	var given map[string]json.RawMessage
	if v.Kind() != reflect.Struct || json.Unmarshal(object, &given) != nil {
		return
	}
	for key, text := range given {
		if f, found := goFieldByKey(v.Type(), key); found {
			z.addField(text, v, f.Index, prefix)
		}
	}
}

// addField takes the text of the field at a path.
func (z *zeros) addField(text []byte, v reflect.Value, path []int, prefix string) {
	declared := v.Type().Field(path[0])
	v, name := v.Field(path[0]), prefix+declared.Name
	switch kind := v.Kind(); {
	case declared.Type.PkgPath() == sagaPackage && declared.Type.Name() == "State":
		z.hasState = true
	case len(path) > 1 && isDivisible(declared):
		z.addField(text, v, path[1:], name+".")
	case isDivisible(declared):
		z.add(text, v, name+".")
	case !declared.IsExported() && len(path) > 1 && kind == reflect.Struct:
		z.addField(text, v, path[1:], name+".") // its fields can only be set one by one
	case string(text) == "null" && kind != reflect.Pointer && kind != reflect.Slice && kind != reflect.Map:
		// Package json takes that for no value.
	case v.IsZero() || (kind == reflect.Slice || kind == reflect.Map) && v.Len() == 0:
		z.names = append(z.names, name)
	}
}

// isDivisible reports whether a field is an embedded struct that a signal sets field by field, as in package saga.
func isDivisible(declared reflect.StructField) bool {
	if !declared.Anonymous || declared.Type.Kind() != reflect.Struct {
		return false
	}
	for inner := range declared.Type.Fields() {
		if !inner.IsExported() && !isDivisible(inner) {
			return false
		}
	}
	return true
}

// goFieldByKey returns the field of a struct for a key: by its name in JSON, or else by its stored name or that in Go.
func goFieldByKey(t reflect.Type, key string) (reflect.StructField, bool) {
	fields := JSONFields(t)
	if f, found := fields[key]; found {
		return f, true
	}
	for _, f := range reflect.VisibleFields(t) {
		inJSON, _, _ := strings.Cut(f.Tag.Get("json"), ",")
		stored, _, _ := strings.Cut(f.Tag.Get("cbor"), ",")
		isKey := func(name string) bool { return name != "" && strings.EqualFold(name, key) }
		// A client must not clear a field that JSON cannot set.
		if f.IsExported() && inJSON != "-" && (isKey(inJSON) || isKey(stored) || isKey(f.Name)) {
			return f, true
		}
	}
	return reflect.StructField{}, false
}
