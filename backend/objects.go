package backend

import (
	"bytes"
	"context"
	"errors"
	"fmt"
)

// Objects is the interface that Sheaf needs of a store. Keys are relative to the store's prefix and plain ASCII, and no
// key is the directory of another. Every store passes the conformance suite in backendtest. Implementations are safe
// for concurrent use; they neither keep nor change the bytes that they receive.
type Objects interface {
	// Create writes an object atomically and durably, but only if the key is absent. If several creators race, exactly
	// one wins, and no reader ever sees a part of an object. Create returns [ErrExists] if the key is taken, and
	// [ErrUnknown] if the outcome is unknown: the object may exist, or may still appear later. Any other error means
	// that nothing was or will be written.
	//
	// On a disk, only a new segment of a running instance may be seen in part, until a record names it.
	//
	// Different creators write different bytes, or it does not matter which of them wins: a creator whose answer was
	// lost is told that it won if the object holds its bytes.
	//
	// After success and after [ErrExists] the object at the key is durable, and so is every object that was in the same
	// directory before. Nothing else proves durability: an object that can be read may still be lost in a power
	// failure. So after [ErrUnknown] only repeating the same create settles the outcome.
	Create(ctx context.Context, key string, data []byte) error
	// Put writes an object whether or not the key is taken. Only hints are written in this way, and
	// the whole copy of a damaged object.
	Put(ctx context.Context, key string, data []byte) error
	// Get reads part of an object; the zero Range is the whole object. It returns [ErrNotFound] if the key is absent
	// and [io.ErrUnexpectedEOF] if the object ends before the range does.
	Get(ctx context.Context, key string, part Range) ([]byte, error)
	// Delete removes an object; an absent key is no error.
	Delete(ctx context.Context, key string) error
	// List calls yield for each key that begins with prefix, in ascending order, until yield returns false.
	List(ctx context.Context, prefix string, yield func(key string, size int64) bool) error
}

// Range is a part of an object in bytes. If Size is 0, it reaches to the end of the object.
type Range struct {
	Offset, Size int64
}

// CreateOnce creates an object for which every creator has the same bytes, such as the result of an epoch. If the object exists
// with other bytes, the error is [ErrConflict].
func CreateOnce(ctx context.Context, objects Objects, key string, data []byte) error {
	err := objects.Create(ctx, key, data)
	if !errors.Is(err, ErrExists) {
		return err
	}
	stands, err := objects.Get(ctx, key, Range{})
	switch {
	case err != nil:
		return fmt.Errorf("its name is taken: %w", err)
	case !bytes.Equal(stands, data):
		return fmt.Errorf("create %s: %w", key, ErrConflict)
	}
	return nil
}
