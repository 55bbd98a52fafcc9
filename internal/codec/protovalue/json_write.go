package protovalue

import (
	"encoding/json"
	"encoding/json/jsontext"
	jsonv2 "encoding/json/v2"
	"errors"
	"reflect"

	"google.golang.org/protobuf/proto"
)

// writesMessages are the options for a mixed value.
//
//nolint:gochecknoglobals // constant, and package json keeps in it which function serves each type
var writesMessages = jsonv2.JoinOptions(
	json.DefaultOptionsV1(),
	jsonv2.WithMarshalers(jsonv2.MarshalToFunc(writePart)),
)

// ToJSON encodes a message by protobuf's mapping to JSON, and all else as json.Marshal does. A message inside
// another value gets that mapping too.
func ToJSON[T any](v T) ([]byte, error) {
	if Is[T]() {
		return writeMessage(messageIn(&v))
	}
	return marshal(&v)
}

func marshal(pointer any) ([]byte, error) {
	if WritesPlain(pointer) {
		// The legacy form has no NaN, and an error would stop a sink for good.
		if text, err := json.Marshal(pointer); err == nil || !IsMixed(reflect.TypeOf(pointer).Elem()) {
			return text, err
		}
	}
	return jsonv2.Marshal(pointer, writesMessages)
}

// writePart gets a pointer to each part of a mixed value. After ErrUnsupported, package json goes on as usual.
func writePart(e *jsontext.Encoder, pointer any) error {
	part := reflect.ValueOf(pointer).Elem()
	var text []byte
	var err error
	switch {
	case hasProtobufJSON(part.Type()) && !part.IsNil():
		text, err = writeMessage(part.Interface().(proto.Message))
	case isWrittenAlone(pointer) && !isAtKey(e):
		text, err = json.Marshal(pointer) // so its bytes do not depend on the messages that stand beside it
	case hasUnexportedField(part.Type()):
		return jsonv2.MarshalEncode(e, exportedCopy(part))
	default:
		return errors.ErrUnsupported
	}
	if err != nil {
		return err
	}
	return e.WriteValue(text)
}

// isWrittenAlone reports whether the part at a pointer has no message that gets protobuf's JSON. A scalar or a pointer
// without a method stays with its struct, whose tag may quote it.
func isWrittenAlone(pointer any) bool {
	t := reflect.TypeOf(pointer).Elem()
	if isLetterOfMessage(t) {
		return WritesPlain(pointer)
	}
	switch t.Kind() {
	case reflect.Struct, reflect.Slice, reflect.Array, reflect.Map, reflect.Interface:
		return !IsMixed(t)
	}
	return hasOwnJSON(t)
}

// isAtKey reports whether the next value is the key of an object.
func isAtKey(e *jsontext.Encoder) bool {
	around, written := e.StackIndex(e.StackDepth())
	return around == '{' && written%2 == 0
}
