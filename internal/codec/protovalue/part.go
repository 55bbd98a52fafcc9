package protovalue

import (
	"bytes"
	"fmt"
	"reflect"
	"slices"
	"strings"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/sheaf-go/sheaf/internal/codec/deep"
)

// IsPointer reports whether a type points to a generated message.
func IsPointer(t reflect.Type) bool {
	const dynamic = "google.golang.org/protobuf/types/dynamicpb" // by name, so that programs need not link it
	return t.Kind() == reflect.Pointer && deep.IsMessage(t) && t.Elem().PkgPath() != dynamic
}

// TypeOf returns the type of messages for which [IsPointer] holds.
func TypeOf(t reflect.Type) protoreflect.MessageType {
	return reflect.New(t.Elem()).Interface().(proto.Message).ProtoReflect().Type()
}

// Part encodes the messages of one type that lie inside other values.
type Part struct {
	descriptor protoreflect.MessageDescriptor
	fields     fields
}

// NewPart returns the encoder of a type for which [IsPointer] holds.
func NewPart(t reflect.Type) *Part {
	p := &Part{descriptor: TypeOf(t).Descriptor()}
	p.fields = fields{around: map[protoreflect.FullName]string{}, marksOneofs: true}
	p.fields.message(p.descriptor, "")
	return p
}

// Shape lists the numbers and types of the fields. It ends soon after it has become too long.
func (p *Part) Shape() string { return strings.Join(p.fields.lines, "\n") }

// passedOn precedes a message with fields that its writer did not know either, such as those that
// another service has added. No release of the app has set them, so a strict reader takes them.
// No message begins with this byte, since no field has the number 0.
const passedOn = 0

// Append appends the deterministic wire form of a message that is not nil.
func (p *Part) Append(dst []byte, m proto.Message) ([]byte, error) {
	if p.fields.unbounded && !within(m.ProtoReflect(), maxDepth) {
		return nil, errTooDeep
	}
	out, err := appendWire(dst, m)
	if err != nil {
		return nil, fmt.Errorf("encode a %s: %w", p.descriptor.FullName(), err)
	}
	if checkKnown(out[len(dst):], p.descriptor) == nil {
		return out, nil
	}
	// Package proto writes unknown fields unchecked, and a program can set them to anything.
	if err := DecodePart(out[len(dst):], m.ProtoReflect().New().Interface(), false); err != nil {
		return nil, err
	}
	return slices.Insert(out, len(dst), passedOn), nil
}

func appendWire(dst []byte, m proto.Message) ([]byte, error) {
	return proto.MarshalOptions{Deterministic: true, AllowPartial: true}.MarshalAppend(dst, m)
}

// WithoutUnknown returns a copy of a message that has no unknown field at any depth.
func WithoutUnknown(m proto.Message) (proto.Message, error) {
	wire, err := appendWire(nil, m)
	if err != nil {
		return nil, err
	}
	known := m.ProtoReflect().New().Interface()
	return known, proto.UnmarshalOptions{AllowPartial: true, DiscardUnknown: true}.Unmarshal(wire, known)
}

// DecodePart decodes what [Part.Append] wrote. If it is strict, it refuses a field that the writer
// knew and m lacks. Otherwise m keeps that as an unknown field.
func DecodePart(src []byte, m proto.Message, strict bool) error {
	wire, foreign := bytes.CutPrefix(src, []byte{passedOn})
	if err := (proto.UnmarshalOptions{AllowPartial: true}).Unmarshal(wire, m); err != nil {
		return fmt.Errorf("decode a %s: %w", proto.MessageName(m), err)
	}
	if strict && !foreign {
		return checkKnown(wire, m.ProtoReflect().Descriptor())
	}
	return nil
}

// checkKnown names the first field of an encoded message, at any depth, that its type lacks.
func checkKnown(wire []byte, m protoreflect.MessageDescriptor) error {
	known := m.Fields()
	for len(wire) > 0 {
		number, wireType, size := protowire.ConsumeField(wire)
		if size < 0 {
			return protowire.ParseError(size)
		}
		switch f := known.ByNumber(number); {
		case f == nil && !m.ExtensionRanges().Has(number):
			return fmt.Errorf("found unknown field number %d in a %s", number, m.FullName())
		case f != nil && f.Message() != nil:
			if err := checkKnown(contentOf(wire, number, wireType), f.Message()); err != nil {
				return err
			}
		}
		wire = wire[size:]
	}
	return nil
}

// contentOf returns the message in the field at the start of wire.
func contentOf(wire []byte, number protowire.Number, wireType protowire.Type) (content []byte) {
	_, _, tagSize := protowire.ConsumeTag(wire)
	if wireType == protowire.BytesType {
		content, _ = protowire.ConsumeBytes(wire[tagSize:])
	}
	if wireType == protowire.StartGroupType {
		content, _ = protowire.ConsumeGroup(number, wire[tagSize:])
	}
	return content
}
