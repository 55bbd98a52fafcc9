package protovalue

import (
	"bytes"

	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"
)

// Schema knows types of messages by their names.
type Schema struct {
	Types interface {
		protoregistry.MessageTypeResolver
		protoregistry.ExtensionTypeResolver
	}
}

// Linked returns the schema of the types in this program.
func Linked() Schema { return Schema{protoregistry.GlobalTypes} }

// ToJSON returns protobuf's JSON for what [Part.Append] wrote.
func (s Schema) ToJSON(name string, encoded []byte) ([]byte, error) {
	m, err := s.decode(name, encoded)
	if err != nil {
		return nil, err
	}
	return protojson.MarshalOptions{AllowPartial: true, Resolver: s.Types}.Marshal(m)
}

// Same reports whether JSON has all of an encoded message.
func (s Schema) Same(name string, encoded, text []byte) bool {
	m, err := s.decode(name, encoded)
	if err != nil {
		return false
	}
	want, err := appendWire(nil, m)
	if err != nil || (protojson.UnmarshalOptions{AllowPartial: true, Resolver: s.Types}).Unmarshal(text, m) != nil {
		return false
	}
	got, err := appendWire(nil, m)
	return err == nil && bytes.Equal(got, want)
}

func (s Schema) decode(name string, encoded []byte) (proto.Message, error) {
	t, err := s.Types.FindMessageByName(protoreflect.FullName(name))
	if err != nil {
		return nil, err
	}
	m := t.New().Interface()
	return m, DecodePart(encoded, m, false)
}
