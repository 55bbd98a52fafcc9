package saga

import (
	"bytes"
	"fmt"
	"reflect"
	"slices"

	"github.com/sheaf-go/sheaf/internal/codec"
)

// fields knows the fields of a kind. Steps and signals change single fields, so none overwrites what
// another command has changed meanwhile. Its methods take pointers to the kind.
type fields struct {
	kind  reflect.Type
	saga  int              // index of the State
	data  map[string][]int // indexes of the others, by name
	names []string         // of the others, in order

	withMessages map[string]*codec.Sparse // for a field that holds protobuf messages, the codec of the kind
}

func fieldsOf(kind reflect.Type) (*fields, error) {
	f := &fields{kind: kind, data: map[string][]int{}, withMessages: map[string]*codec.Sparse{}}
	states := 0
	for i := 0; kind.Kind() == reflect.Struct && i < kind.NumField(); i++ {
		if field := kind.Field(i); field.Type == reflect.TypeFor[State]() && field.IsExported() {
			f.saga = i
			states++
		} else {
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
		f.data[name] = path
		f.names = append(f.names, name)
		if codec.HoldsMessage(field.Type) {
			f.withMessages[name] = codec.SparseOf(f.kind)
		}
	case field.Anonymous && field.Type.Kind() == reflect.Struct:
		for inner := range field.Type.Fields() {
			f.add(inner, path)
		}
	}
}

func (f *fields) state(data any) *State {
	return reflect.ValueOf(data).Elem().Field(f.saga).Addr().Interface().(*State)
}

func (f *fields) of(data any, name string) reflect.Value {
	path, known := f.data[name]
	if !known {
		panic(fmt.Errorf("a step has set the field %s, which %v lacks", name, f.kind))
	}
	return reflect.ValueOf(data).Elem().FieldByIndex(path)
}

// differing returns the names of the fields in which two values differ.
func (f *fields) differing(a, b any) (names []string) {
	for _, name := range f.names {
		if !f.same(a, b, name) {
			names = append(names, name)
		}
	}
	return names
}

// same reports whether two values agree in a field. A protobuf message has caches that change when it
// is only read, so a field with one is compared by its bytes.
func (f *fields) same(a, b any, name string) bool {
	c := f.withMessages[name]
	if c == nil {
		return reflect.DeepEqual(f.of(a, name).Interface(), f.of(b, name).Interface())
	}
	encode := func(data any) ([]byte, error) {
		alone := f.zero()
		f.of(alone, name).Set(f.of(data, name))
		return c.Append(nil, alone)
	}
	x, errX := encode(a)
	y, errY := encode(b)
	return errX == nil && errY == nil && bytes.Equal(x, y)
}

// set copies the fields with some names.
func (f *fields) set(to, from any, names []string) {
	for _, name := range names {
		f.of(to, name).Set(f.of(from, name))
	}
}

// zero returns a pointer to a new value of the kind.
func (f *fields) zero() any { return reflect.New(f.kind).Interface() }

// assign is *to = *from, for two pointers to a kind.
func assign(to, from any) { reflect.ValueOf(to).Elem().Set(reflect.ValueOf(from).Elem()) }
