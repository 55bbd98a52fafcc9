// Package undo copies a state before a turn, so that a turn that fails can be taken back (I33).
package undo

import (
	"fmt"
	"reflect"
	"time"

	"github.com/sheaf-go/sheaf/internal/codec/deep"
)

// Small is the size in bytes up to which a flat state is copied before every turn. That costs less than a
// restart of its vnode now and then.
const Small = 256

// Codec is that of a state.
type Codec[S any] interface {
	Append(dst []byte, v *S) ([]byte, error)
	Decode(src []byte, v *S) error
}

// Copy holds one state of type S at a time.
type Copy[S any] struct {
	isFlat, isSmall bool
	codec           Codec[S]
	walker          *deep.Walker[S] // instead of a codec

	value   S      // without a codec
	encoded []byte // with one
	spare   []byte // for the next
}

// New returns an empty copy. The codec is nil if none can store an S. The copy then shares what only another
// package could copy; see package deep.
func New[S any](codec Codec[S]) *Copy[S] {
	of := reflect.TypeFor[S]()
	c := &Copy[S]{isFlat: isFlat(of)}
	c.isSmall = c.isFlat && of.Size() <= Small
	switch {
	case c.isFlat:
	case codec != nil:
		c.codec = codec
	default:
		c.walker = deep.For[S]()
	}
	return c
}

// IsCheap reports whether the state is flat and small.
func (c *Copy[S]) IsCheap() bool { return c.isSmall }

// Size returns the bytes of the last copy, if a codec has made it; else 0.
func (c *Copy[S]) Size() int { return len(c.encoded) }

// Save copies a state, or else leaves the last copy. The codec is code of the app, and may panic.
func (c *Copy[S]) Save(state *S) (err error) {
	if c.codec != nil {
		c.spare, err = c.codec.Append(c.spare[:0], state)
		if err == nil {
			c.encoded, c.spare = c.spare, c.encoded
		}
		return err
	}
	c.value = *state
	c.unshare(&c.value)
	return nil
}

// Restore sets a state to the saved one. It may be called more than once.
func (c *Copy[S]) Restore(state *S) error {
	if c.codec == nil {
		*state = c.value
		c.unshare(state)
		return nil
	}
	*state = *new(S)
	if err := c.codec.Decode(c.encoded, state); err != nil {
		return fmt.Errorf("decode the state as it was before the turn: %w", err)
	}
	return nil
}

func (c *Copy[S]) unshare(state *S) {
	if c.walker != nil {
		c.walker.Unshare(state)
	}
}

// isFlat reports whether an assignment copies all of a value that a program can change. Package deep cannot
// say that, since it ignores the pointers in foreign types.
func isFlat(t reflect.Type) bool {
	switch t.Kind() { //nolint:exhaustive // the others are flat
	case reflect.Pointer, reflect.UnsafePointer, reflect.Slice, reflect.Map, reflect.Interface, reflect.Chan,
		reflect.Func:
		return false
	case reflect.Array:
		return isFlat(t.Elem())
	case reflect.Struct:
		if t == reflect.TypeFor[time.Time]() { // it points only to its zone
			return true
		}
		for f := range t.Fields() {
			if !isFlat(f.Type) {
				return false
			}
		}
	}
	return true
}
