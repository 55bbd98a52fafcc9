package vnode

import (
	"reflect"

	"github.com/sheaf-go/sheaf/internal/protovalue"
)

// Codec encodes and decodes the state of a key. It must be canonical: equal values have equal bytes. Many vnodes use one codec at
// once.
type Codec[T any] interface {
	// ID names the encoding. It is part of the identity of a store: a codec with another id cannot open the store.
	ID() string
	// Append appends the encoding of v to dst.
	Append(dst []byte, v *T) ([]byte, error)
	// Decode decodes all of src into v, which is the zero value. v must not alias src.
	Decode(src []byte, v *T) error
}

// DefaultCodec returns the codec of a type for which the app names none: protobuf's wire format for a generated message or a pointer to one,
// and else [CBOR]. A message that has methods with which it encodes itself as CBOR keeps that codec.
func DefaultCodec[T any]() Codec[T] {
	if own, _ := ownEncoding(pointee(reflect.TypeFor[T]())); own == "" && protovalue.Is[T]() {
		return protovalue.NewCodec[T]()
	}
	return CBOR[T]()
}
