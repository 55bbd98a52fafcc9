package backend

import (
	"bytes"
	"context"
	"errors"
	"fmt"

	"github.com/google/uuid"
)

// PreconditionError says that a store does not honour create-if-absent, on which the ledger rests (I1).
type PreconditionError struct {
	Object string // the key that was created twice
	Reason string
}

func (e *PreconditionError) Error() string {
	return fmt.Sprintf("the store does not honour create-if-absent (%s: %s): use a store that does", e.Object, e.Reason)
}

// probe creates a new object twice. The second create must be refused, and the object must hold the bytes of the first.
// This takes four requests. It cannot show that exactly one of several racing creators wins; the conformance suite
// does.
func probe(ctx context.Context, store Objects) error {
	key := "probe/" + uuid.NewString()
	err := probeAt(ctx, store, key)
	if err == nil {
		return store.Delete(ctx, key)
	}
	ctx, cancel := context.WithTimeout(ctx, firstTime) // the store has had its time
	defer cancel()
	_ = store.Delete(ctx, key) // its error would repeat the first
	return err
}

func probeAt(ctx context.Context, store Objects, key string) error {
	first, second := []byte(uuid.NewString()), []byte(uuid.NewString())
	// The key is new. If it is taken, an earlier try of this create has landed and its answer was lost; Get checks
	// that.
	if err := store.Create(ctx, key, first); err != nil && !errors.Is(err, ErrExists) {
		return err
	}
	err := store.Create(ctx, key, second)
	if err == nil {
		return &PreconditionError{Object: key, Reason: "a second create succeeded"}
	}
	if !errors.Is(err, ErrExists) {
		return err
	}
	got, err := store.Get(ctx, key, Range{})
	if err != nil {
		return err
	}
	if !bytes.Equal(got, first) {
		return &PreconditionError{Object: key, Reason: fmt.Sprintf("it holds %q, not the first create's %q", got, first)}
	}
	return nil
}
