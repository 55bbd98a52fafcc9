package protovalue

import (
	"encoding/json"
	"slices"
	"strings"

	"google.golang.org/protobuf/reflect/protoreflect"
)

// lossyError is the fault of a text that package json would take, but only by skipping fields of a message.
// Such a text must not get the legacy reading: its event would count with empty fields.
type lossyError struct{ error }

func (e lossyError) Unwrap() error { return e.error }

// hasProtobufKeys reports whether a text names a field of a message in a way that only protobuf's JSON
// knows, at any depth.
func hasProtobufKeys(text []byte, message protoreflect.MessageDescriptor) bool {
	var value any
	_ = json.Unmarshal(text, &value) // it keeps all but the numbers that are too large
	return namesProtobufKeys(value, message)
}

func namesProtobufKeys(value any, message protoreflect.MessageDescriptor) bool {
	switch value := value.(type) {
	case []any:
		return slices.ContainsFunc(value, func(item any) bool { return namesProtobufKeys(item, message) })
	case map[string]any:
		for key, inner := range value {
			if isProtobufKey(key, inner, message) {
				return true
			}
		}
	}
	return false
}

// isProtobufKey is namesProtobufKeys for one key of an object, and its value.
func isProtobufKey(key string, value any, message protoreflect.MessageDescriptor) bool {
	if key == "@type" {
		return message.FullName() == "google.protobuf.Any"
	}
	field := fieldByKey(message, key)
	if field == nil {
		return false // a key of the sender's own, which both readings skip
	}

	// Package json knows a field only by its declared name, and no member of a oneof.
	oneof := field.ContainingOneof()
	if !strings.EqualFold(key, string(field.Name())) || oneof != nil && !oneof.IsSynthetic() {
		return true
	}
	if !field.IsMap() {
		return field.Message() != nil && namesProtobufKeys(value, field.Message())
	}
	entries, _ := value.(map[string]any)
	for _, entry := range entries {
		if of := field.MapValue().Message(); of != nil && namesProtobufKeys(entry, of) {
			return true
		}
	}
	return false
}
