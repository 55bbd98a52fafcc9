package protovalue

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"

	"google.golang.org/protobuf/reflect/protoreflect"
)

// JSONFields returns the fields of a struct by their keys, with those of embedded structs. Unlike package json, it keeps one of two fields
// whose keys collide. Each Index begins at t.
func JSONFields(t reflect.Type) map[string]reflect.StructField {
	fields := map[string]reflect.StructField{}
	paths := [][]int{nil} // of the structs
	for structs, i := []reflect.Type{t}, 0; i < len(structs); i++ {
		for f := range structs[i].Fields() {
			f.Index = slices.Concat(paths[i], f.Index)
			tag, inner := f.Tag.Get("json"), f.Type
			name, _, _ := strings.Cut(tag, ",")
			if inner.Kind() == reflect.Pointer {
				inner = inner.Elem()
			}
			embedded := f.Anonymous && inner.Kind() == reflect.Struct
			switch key := cmp.Or(name, f.Name); {
			case tag == "-", !f.IsExported() && !embedded:
			case embedded && name == "":
				if !slices.Contains(structs, inner) {
					structs = append(structs, inner)
					paths = append(paths, f.Index)
				}
			case fields[key].Type == nil:
				fields[key] = f
			}
		}
	}
	return fields
}

// checkKeys refuses an object that has left a struct zero because it has none of its keys. Other values cost only the test for zero.
func checkKeys(text []byte, v reflect.Value) error {
	for v.Kind() == reflect.Pointer {
		v = v.Elem()
	}
	if v.Kind() != reflect.Struct || !v.IsZero() || v.Addr().Type().Implements(reflect.TypeFor[json.Unmarshaler]()) {
		return nil
	}
	fields := JSONFields(v.Type())
	mayBeEmpty := true // the zero value may be written as {}
	for _, f := range fields {
		mayBeEmpty = mayBeEmpty && strings.Contains(f.Tag.Get("json"), ",omit")
	}
	return wantKey(text, slices.Sorted(maps.Keys(fields)), mayBeEmpty, strings.EqualFold)
}

func checkKeysOfMessage(text []byte, m protoreflect.Message) error {
	empty := true
	m.Range(func(protoreflect.FieldDescriptor, protoreflect.Value) bool { empty = false; return false })
	if !empty || m.Descriptor().FullName().Parent() == "google.protobuf" { // those have forms of their own
		return nil
	}
	var known []string
	for fields, i := m.Descriptor().Fields(), 0; i < fields.Len(); i++ {
		known = append(known, fields.Get(i).JSONName(), fields.Get(i).TextName())
	}
	return wantKey(text, slices.Compact(known), true, func(a, b string) bool { return a == b })
}

func wantKey(text []byte, known []string, mayBeEmpty bool, equal func(a, b string) bool) error {
	var object map[string]json.RawMessage
	if isObject := json.Unmarshal(text, &object) == nil; !isObject || len(known) == 0 || len(object) == 0 && mayBeEmpty {
		return nil
	}
	for key := range object {
		if slices.ContainsFunc(known, func(name string) bool { return equal(name, key) }) {
			return nil
		}
	}
	return fmt.Errorf("the object has none of the keys %.200s: check the sender, or the names and tags of the fields", strings.Join(known, ", "))
}
