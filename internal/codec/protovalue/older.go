package protovalue

import (
	"encoding/json"
	"errors"

	"google.golang.org/protobuf/proto"
)

// Up to release v0.4.0, package json wrote and read a message inside another value like any Go struct.
// Files, topics and senders still have that legacy form, and this file reads it.

// readsAsLegacy reads the legacy form, and reports whether all of the text is known.
func readsAsLegacy(text []byte, m proto.Message) bool {
	proto.Reset(m)
	return unmarshalPlain(text, m, true) == nil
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
// further keys.
func (r messageReader) lastResort(text []byte, m proto.Message, why error) error {
	if _, lossy := errors.AsType[lossyError](why); lossy || hasProtobufKeys(text, m.ProtoReflect().Descriptor()) {
		return why
	}
	proto.Reset(m)
	if unmarshalPlain(text, m, r.strict) == nil {
		return nil
	}
	return why
}
