package codec

import (
	"encoding"
	"reflect"
	"slices"
	"unsafe"
)

// Flat is a pointer to a type of the library that is stored as a byte string. Its methods for package cbor must
// give the same bytes, and also handle any other form that it has.
type Flat interface {
	// AppendFlat appends the content of that string, or reports false if the value has another form.
	AppendFlat(dst []byte) (_ []byte, isFlat bool)
	// UnmarshalBinary reads the content, and keeps no part of it.
	encoding.BinaryUnmarshaler
}

// flatPlan spares such a type the way through package cbor, and a copy.
type flatPlan struct{ *libraryPlan }

func (p flatPlan) valueAt(at unsafe.Pointer) Flat {
	value, _ := reflect.TypeAssert[Flat](reflect.NewAt(p.typ, at)) // the planner has checked it
	return value
}

func (p flatPlan) append(dst []byte, at unsafe.Pointer) ([]byte, error) {
	out, isFlat := p.valueAt(at).AppendFlat(dst)
	if !isFlat {
		return p.libraryPlan.append(dst, at)
	}
	var head [9]byte
	return slices.Insert(out, len(dst), appendHead(head[:0], cborBytes, uint64(len(out)-len(dst)))...), nil
}

func (p flatPlan) decode(src []byte, at unsafe.Pointer) ([]byte, bool) {
	flat, rest, isFlat := cutString(src, cborBytes)
	if !isFlat {
		return p.libraryPlan.decode(src, at)
	}
	return rest, p.valueAt(at).UnmarshalBinary(flat) == nil
}
