package saga

import (
	"bytes"
	"fmt"
	"reflect"
	"slices"
	"strings"

	"github.com/sheaf-go/sheaf/internal/codec"
)

// fields knows the fields of a kind. Steps and signals change single fields, so none overwrites what
// another command has changed meanwhile. Its methods take pointers to the kind.
type fields struct {
	kind   reflect.Type
	saga   int              // index of the State
	data   map[string]field // the others, by name
	names  []string         // of the others, in order
	values []field          // the others, with embedded structs replaced by their leaves
}

// field is a field of a kind, or of a struct that it embeds.
type field struct {
	path  []int
	name  string        // those along the path, each after a dot
	codec *codec.Sparse // of the kind, if the field holds protobuf messages
	// leaves are the fields of an embedded struct, which change one by one; nil for a single value.
	// They have no names: the result of a call names the whole struct.
	leaves []field
}

func fieldsOf(kind reflect.Type) (*fields, error) {
	f := &fields{kind: kind, data: map[string]field{}}
	states := 0
	for i := 0; kind.Kind() == reflect.Struct && i < kind.NumField(); i++ {
		switch field := kind.Field(i); {
		case field.Type == reflect.TypeFor[State]() && field.IsExported():
			f.saga = i
			states++
		case field.Type == reflect.TypeFor[codec.Unknown](): // steps and signals set fields by name
			return nil, fmt.Errorf("the saga %v keeps unknown fields by itself: remove its sheaf.Unknown", kind)
		default:
			f.add(field, nil)
		}
	}
	if states != 1 {
		return nil, fmt.Errorf("%v is no saga: it needs one exported field of type saga.State", kind)
	}
	return f, nil
}

// add lists a field of the struct at a path. An embedded struct of an unexported type can only be set
// field by field.
func (f *fields) add(field reflect.StructField, path []int) {
	path = slices.Concat(path, field.Index)
	switch {
	case field.IsExported():
		name := field.Name
		if len(path) > 1 {
			name = f.kind.FieldByIndex(path[:len(path)-1]).Name + "." + name
		}
		f.data[name] = f.fieldAt(path)
		f.names = append(f.names, name)
		f.values = append(f.values, f.data[name].values()...)
	case field.Anonymous && field.Type.Kind() == reflect.Struct:
		for inner := range field.Type.Fields() {
			f.add(inner, path)
		}
	}
}

// fieldAt describes the field at a path.
func (f *fields) fieldAt(path []int) field {
	x, declared := field{path: path}, f.kind.FieldByIndex(path)
	for i := range path {
		x.name += "." + f.kind.FieldByIndex(path[:i+1]).Name
	}
	if codec.HoldsMessage(declared.Type) {
		x.codec = codec.SparseOf(f.kind)
	}
	if !divisible(declared) {
		return x
	}
	x.leaves = []field{}
	for inner := range declared.Type.Fields() {
		x.leaves = append(x.leaves, f.fieldAt(slices.Concat(path, inner.Index)).values()...)
	}
	return x
}

// divisible reports whether a field is an embedded struct all of which can be set field by field.
func divisible(declared reflect.StructField) bool {
	if !declared.Anonymous || declared.Type.Kind() != reflect.Struct {
		return false
	}
	for inner := range declared.Type.Fields() {
		if !inner.IsExported() && !divisible(inner) {
			return false
		}
	}
	return true
}

// values returns the leaves of the field, or else the field itself.
func (x field) values() []field {
	if x.leaves == nil {
		return []field{x}
	}
	return x.leaves
}

func (x field) in(data any) reflect.Value { return reflect.ValueOf(data).Elem().FieldByIndex(x.path) }

// isNamed reports whether a name such as "Address.City" stands for the field, or for a struct around it.
func (x field) isNamed(name string) bool { return strings.HasPrefix(x.name+".", "."+name+".") }

// isEmptyIn reports whether the field is zero, or a list or a map without elements.
func (x field) isEmptyIn(data any) bool {
	v := x.in(data)
	return v.IsZero() || (v.Kind() == reflect.Slice || v.Kind() == reflect.Map) && v.Len() == 0
}

func (f *fields) state(data any) *State {
	return reflect.ValueOf(data).Elem().Field(f.saga).Addr().Interface().(*State)
}

func (f *fields) named(name string) field {
	x, known := f.data[name]
	if !known {
		panic(lacking(fmt.Errorf("a step has set the field %s, which %v lacks", name, f.kind)))
	}
	return x
}

// differing returns the names of the fields in which two values differ.
func (f *fields) differing(a, b any) (names []string) {
	for _, name := range f.names {
		if !f.same(a, b, f.data[name]) {
			names = append(names, name)
		}
	}
	return names
}

// same reports whether two values agree in a field. A protobuf message has caches that change when it
// is only read, so a field with one is compared by its bytes.
func (f *fields) same(a, b any, at field) bool {
	if at.codec == nil {
		return reflect.DeepEqual(at.in(a).Addr().Interface(), at.in(b).Addr().Interface())
	}
	encode := func(data any) ([]byte, error) {
		alone := f.zero()
		at.in(alone).Set(at.in(data))
		return at.codec.Append(nil, alone)
	}
	x, errX := encode(a)
	y, errY := encode(b)
	return errX == nil && errY == nil && bytes.Equal(x, y)
}

// set copies the fields with some names.
func (f *fields) set(to, from any, names []string) {
	for _, name := range names {
		x := f.named(name)
		x.in(to).Set(x.in(from))
	}
}

// merge is set for fields that have changed from a base. Of an embedded struct it copies only the
// leaves that have changed.
func (f *fields) merge(to, from, base any, names []string) {
	for _, name := range names {
		x := f.named(name)
		if x.leaves == nil {
			x.in(to).Set(x.in(from))
		}
		for _, leaf := range x.leaves {
			if !f.same(base, from, leaf) {
				leaf.in(to).Set(leaf.in(from))
			}
		}
	}
}

// overwritten reports whether a value that was not zero has changed.
func (f *fields) overwritten(before, after any) bool {
	return slices.ContainsFunc(f.values, func(x field) bool {
		return !x.in(before).IsZero() && !f.same(before, after, x)
	})
}

// overlay copies the values that are not zero.
func (f *fields) overlay(to, from any) {
	for _, x := range f.values {
		if value := x.in(from); !value.IsZero() {
			x.in(to).Set(value)
		}
	}
}

// copyOf returns a shallow copy. It keeps its values, since the methods above replace them whole.
func (f *fields) copyOf(data any) any {
	copied := f.zero()
	assign(copied, data)
	return copied
}

// zero returns a pointer to a new value of the kind.
func (f *fields) zero() any { return reflect.New(f.kind).Interface() }

// assign is *to = *from, for two pointers to a kind.
func assign(to, from any) { reflect.ValueOf(to).Elem().Set(reflect.ValueOf(from).Elem()) }
