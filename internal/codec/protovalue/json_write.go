package protovalue

import (
	"encoding"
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
var writesMessages = jsonv2.JoinOptions(json.DefaultOptionsV1(), jsonv2.WithMarshalers(jsonv2.JoinMarshalers(
	jsonv2.MarshalToFunc(writeInnerMessage),
	jsonv2.MarshalToFunc(writeByMethod[json.Marshaler]),
	jsonv2.MarshalToFunc(writeByMethod[encoding.TextMarshaler]),
)))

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

func writeInnerMessage(e *jsontext.Encoder, m proto.Message) error {
	if !hasProtobufJSON(reflect.TypeOf(m)) {
		return errors.ErrUnsupported // package json goes on as usual
	}
	text, err := writeMessage(m)
	if err != nil {
		return err
	}
	return e.WriteValue(text)
}

// writeByMethod calls a method of a pointer also inside the values of a map, where json.Marshal would
// write a big.Int as {}.
func writeByMethod[T any](e *jsontext.Encoder, pointer T) error {
	return jsonv2.MarshalEncode(e, pointer, jsonv2.WithMarshalers(nil))
}
