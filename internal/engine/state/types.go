package state

import (
	"reflect"

	"github.com/sheaf-go/sheaf/internal/partition/access"
	"github.com/sheaf-go/sheaf/vnode"
)

// Types has the operations that need the types of an app's keys and states. [Adapt] makes it. In all
// other code of this package a key is a *K and a state a *S, so that neither is copied to the heap.
type Types interface {
	// hashKey also returns an error if the key is too long.
	hashKey(key any) (uint64, error)
	encodeKey(key any) []byte
	decodeKey(encoded []byte) (key any, err error)

	stateType() reflect.Type
	hasEntities() bool
	// rowsIn returns the field of an entity's state that has its head or its page.
	rowsIn(state any) **[]byte
	codec() stateCodec
	// migration returns the codec that reads the states of each older version; nil if the app's does.
	migration() func(from int) stateCodec

	// restored returns the *vnode.Restored that begins an activation with a slice.
	restored(s access.Slice, a activation) any
	// visitor returns one that calls a func(K, S) bool.
	visitor(yield any) visitor
}

// stateCodec is a [vnode.Codec] of any states.
type stateCodec interface {
	Append(dst []byte, state any) ([]byte, error)
	Decode(src []byte, state any) error
	// newSlice returns an empty slice with this codec.
	newSlice() access.Slice
}

// visitor decodes one entry of a scan, and passes it to the program.
type visitor func(key, value []byte, codec stateCodec) (more bool, err error)

// activation is a [vnode.Restored] without its slice.
type activation struct {
	Tip        vnode.SliceID
	Positions  vnode.Positions
	View       *vnode.View
	Activation vnode.Activation
	Self       vnode.Member
}
