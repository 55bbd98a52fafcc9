package codec

import (
	"reflect"
	"slices"
	"unsafe"
)

// test tells something about the value at a pointer.
type test func(at unsafe.Pointer) bool

// zeroTest returns the test for the zero value of a type. Unlike [reflect.Value.IsZero], it tells
// -0.0 from 0.
func zeroTest(t reflect.Type) test {
	switch t.Kind() {
	case reflect.String:
		return holdsZero[string]
	case reflect.Pointer, reflect.Slice, reflect.Map, reflect.Interface, reflect.Chan, reflect.Func:
		return holdsZero[unsafe.Pointer] // the first word is nil only in the zero value
	case reflect.Struct:
		return zeroFields(t)
	case reflect.Array:
		return zeroElements(t)
	}
	switch t.Size() {
	case 1:
		return holdsZero[uint8]
	case 2:
		return holdsZero[uint16]
	case 4:
		return holdsZero[uint32]
	case 8:
		return holdsZero[uint64]
	default:
		return holdsZero[[2]uint64]
	}
}

func holdsZero[T comparable](at unsafe.Pointer) bool {
	var zero T
	return *(*T)(at) == zero
}

func zeroFields(t reflect.Type) test {
	type fieldTest struct {
		offset uintptr
		isZero test
	}
	var fields []fieldTest
	for f := range t.Fields() {
		if f.Name != "_" {
			fields = append(fields, fieldTest{f.Offset, zeroTest(f.Type)})
		}
	}
	return func(at unsafe.Pointer) bool {
		isSet := func(f fieldTest) bool { return !f.isZero(unsafe.Add(at, f.offset)) }
		return !slices.ContainsFunc(fields, isSet)
	}
}

func zeroElements(t reflect.Type) test {
	n, size := uintptr(t.Len()), t.Elem().Size()
	isZero := zeroTest(t.Elem())
	return func(at unsafe.Pointer) bool {
		for i := range n {
			if !isZero(unsafe.Add(at, i*size)) {
				return false
			}
		}
		return true
	}
}
