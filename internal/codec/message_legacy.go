package codec

import (
	"reflect"
	"sync"
	"unsafe"

	"google.golang.org/protobuf/proto"

	"github.com/sheaf-go/sheaf/internal/codec/protovalue"
)

// Release v0.4.0 took a protobuf message inside another value for a struct: it wrote a map of the
// exported fields, and reads nothing else. It refused such types for its own codecs, so the form
// matters only for the codecs that a program wraps in one of its own. Every release reads it.

// wireKey is the encoded key "$wire". In the map of a message with unknown fields, it holds the
// whole message in its wire form. Earlier releases skip it, unless their codec is strict.
const wireKey = "\x65$wire"

// NewAdapting is [New] or [NewStrict] for a codec that a program gets. It writes messages as
// release v0.4.0 did while [protovalue.LegacyCBOR] holds.
func NewAdapting[T any](strict bool) *CBOR[T] {
	return &CBOR[T]{of: newTypeCodec(reflect.TypeFor[T](), options{strict: strict, adapting: true})}
}

// Steady returns a codec that always writes messages in their wire form, if c is one of
// [NewAdapting], and else c. The engine needs that wherever it records the shape of a codec: a shape
// lists a message's fields by number, so it would not notice that the legacy form loses a renamed one.
func Steady[C any](c C) C { return steady(c).(C) }

// steady is no method of [CBOR], since each program would compile that for each of its types.
func steady(c any) any {
	ours, is := c.(anyCBOR)
	if !is || !ours.untyped().adapts {
		return c
	}
	of := ours.untyped()
	other := reflect.New(reflect.TypeOf(c).Elem()).Interface().(anyCBOR)
	*other.untyped() = newTypeCodec(of.typ, options{strict: of.strict})
	return other
}

// adaptingMessage is the plan of a message in a codec of [NewAdapting].
type adaptingMessage struct {
	*message
	asStruct func() *typeCodec // of the message's struct alone, which a codec takes for any other struct
}

func newAdaptingMessage(m *message) *adaptingMessage {
	// Most processes never write the legacy form, so its codec is made when it is needed.
	asStruct := sync.OnceValue(func() *typeCodec { return new(newTypeCodec(m.typ, options{})) })
	return &adaptingMessage{m, asStruct}
}

func (p *adaptingMessage) append(dst []byte, at unsafe.Pointer) ([]byte, error) {
	if protovalue.LegacyCBOR() {
		if out, fits := p.appendLegacy(dst, at); fits {
			return out, nil
		}
	}
	return p.message.append(dst, at)
}

// appendLegacy reports false if the legacy form would lose a field that the program knows, such as
// one of a oneof. Release v0.4.0 could not carry such a message either.
func (p *adaptingMessage) appendLegacy(dst []byte, at unsafe.Pointer) (_ []byte, fits bool) {
	out, err := p.asStruct().append(dst, at)
	if err != nil {
		return nil, false
	}
	fields := out[len(dst):]
	readBack := reflect.New(p.typ).UnsafePointer()
	if p.asStruct().decode(fields, readBack) != nil {
		return nil, false
	}
	if proto.Equal(p.at(readBack), p.at(at)) {
		return out, true
	}

	// Something is lost. If that is only unknown fields, which v0.4.0 dropped, the message still fits.
	known, err := protovalue.WithoutUnknown(p.at(at))
	if err != nil || !proto.Equal(p.at(readBack), known) {
		return nil, false
	}
	if p.strict {
		return out, true // the same codec in an earlier release would refuse the key
	}
	all, _ := entriesOf(fields)
	if all[wireKey], err = p.message.append(nil, at); err != nil {
		return nil, false
	}
	return append(dst, all.encode()...), true
}

// legacyMessage reads a map into the pointer to a message.
func (r *mixedReader) legacyMessage(f *form, v reflect.Value) error {
	fields := r.item()
	all, _ := entriesOf(fields)
	if wire := all[wireKey]; len(wire) > 0 && classOf(wire[0]) == someBytes {
		whole := mixedReader{library: r.library, rest: wire}
		return whole.value(f, v)
	}
	return r.whole.Unmarshal(fields, v.Addr().Interface())
}
