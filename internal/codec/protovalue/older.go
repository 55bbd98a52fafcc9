package protovalue

import (
	"encoding/json"
	"errors"
	"reflect"

	"google.golang.org/protobuf/proto"
)

// Up to release v0.4.0, package json wrote and read a message inside another value like any Go struct.
// Files, topics and senders still have that legacy form, and this file reads it.

// readsValueAsLegacy reports whether package json reads the whole value at a pointer. If it does not, the
// value is zero.
func (r jsonReader) readsValueAsLegacy(text []byte, pointer any) bool {
	v := reflect.ValueOf(pointer).Elem()
	v.SetZero()
	if r.plain(text, pointer) == nil {
		return true
	}
	v.SetZero() // package json has set what it could
	return false
}

// readsAsLegacy reads the legacy form, and reports whether all of the text is known.
func readsAsLegacy(text []byte, m proto.Message) bool {
	proto.Reset(m)
	return jsonReader{strict: true}.plain(text, m) == nil
}

// preferFullerLegacy follows a text that was read as protobuf's JSON, with some keys skipped. Package json
// skips some too. The one that reads more has the sender's spelling.
func preferFullerLegacy(text []byte, m proto.Message) {
	legacy := m.ProtoReflect().New().Interface()
	if json.Unmarshal(text, legacy) == nil && proto.Size(legacy) > proto.Size(m) {
		proto.Reset(m)
		proto.Merge(m, legacy)
	}
}

// lastResort follows a text that is not protobuf's JSON, for some reason. It may be the legacy form with
// further keys. An error here would hide one elsewhere in the value that the caller can put right, as
// package files does with the spelling of a time.
func (r jsonReader) lastResort(text []byte, m proto.Message, why error) error {
	if _, lossy := errors.AsType[lossyError](why); lossy || hasProtobufKeys(text, m.ProtoReflect().Descriptor()) {
		return lossyError{why}
	}
	proto.Reset(m)
	if r.plain(text, m) == nil {
		return nil
	}
	return why
}
