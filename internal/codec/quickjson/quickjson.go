// Package quickjson reads and writes the JSON of the connectors, with the results of package protovalue and several times its speed.
//
// It uses goccy/go-json only for types that are plain, and only if that succeeds. Everything else goes to encoding/json. So all errors are
// those of encoding/json, and only it calls a MarshalJSON or UnmarshalJSON of the program. Fuzz tests compare the two libraries on plain types.
//
// The simplest structs, in their most common text, need neither library: see flat.
package quickjson

import (
	"bytes"
	"reflect"
	"unsafe"

	gojson "github.com/goccy/go-json"

	"github.com/sheaf-go/sheaf/internal/codec/fixedzone"
	"github.com/sheaf-go/sheaf/internal/codec/protovalue"
)

// Decode is [protovalue.FromJSON].
func Decode[T any](text []byte) (T, error) {
	v, _, err := DecodeExact[T](text)
	return v, err
}

// DecodeExact is [Decode]. If exact is true, the text is as [Encode] writes it, so it has no other key
// or spelling. False says nothing.
func DecodeExact[T any](text []byte) (_ T, exact bool, _ error) {
	is := traitsOf(reflect.TypeFor[T]())
	if is.flat != nil {
		var v T
		if is.flat.decode(text, unsafe.Pointer(&v)) {
			return v, true, nil
		}
	}
	if v := new(T); is.plain && decode(text, reflect.ValueOf(v)) {
		return *v, false, nil
	}
	v, err := protovalue.FromJSON[T](text)
	return v, false, err
}

// Encode is [protovalue.ToJSON].
func Encode[T any](v T) ([]byte, error) {
	is := traitsOf(reflect.TypeFor[T]())
	if is.flat != nil {
		if text := is.flat.encode(unsafe.Pointer(&v)); text != nil {
			return text, nil
		}
	}
	if is.plain {
		if text, err := gojson.MarshalOf(v); err == nil {
			return text, nil
		}
	}
	return protovalue.ToJSON(v)
}

// decode reports whether it has set the plain value behind a pointer. A zero value does not count:
// it may come from null, or from foreign keys.
func decode(text []byte, into reflect.Value) bool {
	if protovalue.CheckUnicode(text) != nil || protovalue.CheckNumbers(text) != nil {
		return false
	}
	if mayRefillList(text) || gojson.Unmarshal(text, into.Interface()) != nil {
		return false
	}
	for into.Kind() == reflect.Pointer {
		into = into.Elem()
	}
	if !into.IsValid() || into.IsZero() {
		return false
	}
	ownStrings(into)
	fixedzone.Apply(into.Addr())
	return true
}

// mayRefillList reports whether an empty list may stand between two lists with elements. If all three
// have the same key, goccy/go-json lets the elements of the first show through in the last.
func mayRefillList(text []byte) bool {
	var filled, emptied bool
	for {
		_, rest, found := bytes.Cut(text, []byte("["))
		text = bytes.TrimLeft(rest, " \t\r\n")
		switch {
		case !found:
			return false
		case bytes.HasPrefix(text, []byte("]")):
			emptied = filled
		case emptied:
			return true
		default:
			filled = true
		}
	}
}
