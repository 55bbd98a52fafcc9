package wire

import (
	"errors"
	"slices"

	"github.com/zeebo/xxh3"
)

// reason is an error of the app on another instance. A declared error is known by the hash of its text, so instances need not list the same ones.
type reason struct {
	text  string
	kinds []uint64
}

func (r *reason) Error() string { return r.text }

// Is reports whether the original was a declared error.
func (r *reason) Is(target error) bool {
	return slices.Contains(r.kinds, xxh3.HashString(target.Error()))
}

// Portable returns what another instance learns of an error: its text, and which of the declared errors it is.
func Portable(err error, declared []error) error {
	if err == nil {
		return nil
	}
	r := &reason{text: err.Error()}
	for _, kind := range declared {
		if errors.Is(err, kind) {
			r.kinds = append(r.kinds, xxh3.HashString(kind.Error()))
		}
	}
	return r
}

// KindsOf identifies the declared errors of one that [Portable] returned.
func KindsOf(err error) []uint64 {
	if r, is := errors.AsType[*reason](err); is {
		return r.kinds
	}
	return nil
}

// Why returns the reason for the first event.
func (r Rejected) Why() error { return &reason{string(r.Reason), r.Kinds} }
