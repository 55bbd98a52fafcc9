// Package quickjson reads and writes the JSON of the connectors, with the results of package protovalue.
//
// The simplest structs, in their most common text, need no library, and so have several times its speed: see flat.
package quickjson

import (
	"reflect"
	"unsafe"

	"github.com/sheaf-go/sheaf/internal/codec/protovalue"
)

// Decode is [protovalue.FromJSON].
func Decode[T any](text []byte) (T, error) {
	if v, isFlat := DecodeFlat[T](text); isFlat {
		return v, nil
	}
	return protovalue.FromJSON[T](text)
}

// DecodeFlat reads only a flat struct, from a text as [Encode] writes it. It reports whether it has; false
// says nothing about the text.
func DecodeFlat[T any](text []byte) (v T, _ bool) {
	f := flatOf(reflect.TypeFor[T]())
	done := f != nil && f.decode(text, unsafe.Pointer(&v))
	return v, done
}

// Encode is [protovalue.ToJSON].
func Encode[T any](v T) ([]byte, error) {
	if f := flatOf(reflect.TypeFor[T]()); f != nil {
		if text := f.encode(unsafe.Pointer(&v)); text != nil {
			return text, nil
		}
	}
	return protovalue.ToJSON(v)
}
