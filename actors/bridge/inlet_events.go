package bridge

import (
	"fmt"
	"reflect"
	"unsafe"

	"github.com/sheaf-go/sheaf/internal/codec/deep"
	"github.com/sheaf-go/sheaf/internal/codec/protovalue"
)

// keptEvents are the events of a [logPage]. An update may change what its event refers to, and a vnode
// may need the event again, so each reader must get memory of its own.
type keptEvents[E any] struct {
	all []E

	// Protobuf messages are also encoded. That is much cheaper than to clone them, and lets the garbage
	// collector free each once it is applied. The first reader gets the message itself, and later ones
	// decode it.
	encoded []byte
	ends    []int // of each event in encoded, for as many of the first events as are there
	given   int   // the encoded events below this index must be decoded, since a reader may have had them
}

// eventCopier adds to [keptEvents], and reads them. One goroutine at a time may use it.
type eventCopier[E any] struct {
	walker   *deep.Walker[E]      // nil if events refer to no memory
	protobuf *protovalue.Codec[E] // nil unless events point to protobuf messages
}

func newEventCopier[E any]() eventCopier[E] {
	c := eventCopier[E]{walker: deep.For[E]()}
	if protovalue.Is[E]() && reflect.TypeFor[E]().Kind() == reflect.Pointer {
		c.protobuf = protovalue.NewCodec[E]()
	}
	return c
}

// like returns empty events with as much room as some others have used.
func (k *keptEvents[E]) like() keptEvents[E] {
	return keptEvents[E]{
		all:     make([]E, 0, min(len(k.all), 2*pageLen)),
		encoded: make([]byte, 0, min(len(k.encoded), 64*pageLen)),
		ends:    make([]int, 0, min(len(k.ends), 2*pageLen)),
	}
}

// add keeps an event, and returns about how many bytes that takes.
func (c *eventCopier[E]) add(to *keptEvents[E], e *E) int64 {
	size := int64(unsafe.Sizeof(*e))
	allEncoded := len(to.ends) == len(to.all)
	to.all = append(to.all, *e)

	// After a message that cannot be encoded, the rest of the page is cloned.
	if c.protobuf != nil && allEncoded {
		if encoded, err := c.protobuf.Append(to.encoded, e); err == nil {
			const unread = 64 // about the least that a message takes until it is applied
			size += unread + 2*int64(len(encoded)-len(to.encoded))
			to.encoded = encoded
			to.ends = append(to.ends, len(encoded))
			return size
		}
	}
	if c.walker != nil {
		size += c.walker.Size(e)
	}
	return size
}

// read fills a slice with the events from an index on.
func (c *eventCopier[E]) read(into []E, from *keptEvents[E], first int) error {
	copy(into, from.all[first:])
	if !c.walker.Mutable() {
		return nil
	}
	var zero E
	for j := range into {
		switch i := first + j; {
		case i >= len(from.ends):
			c.walker.Unshare(&from.all[i])
		case i >= from.given:
			from.all[i] = zero
		default:
			begin := 0
			if i > 0 {
				begin = from.ends[i-1]
			}
			into[j] = zero
			if err := c.protobuf.Decode(from.encoded[begin:from.ends[i]], &into[j]); err != nil {
				return fmt.Errorf("decode an event that the inlet has kept: %w", err)
			}
		}
	}
	from.given = max(from.given, first+len(into))
	return nil
}
