// Package damage tells the errors of damaged objects from those of a store that fails for a while.
package damage

import (
	"errors"
	"slices"

	"github.com/sheaf-go/sheaf/backend"
)

// Is reports whether an error says that an object is lost or corrupt.
func Is(err error) bool {
	_, lost := errors.AsType[*backend.MissingError](err)
	_, corrupt := errors.AsType[*backend.CorruptError](err)
	return lost || corrupt
}

// Objects returns the keys of all objects that an error calls lost or corrupt, in order.
func Objects(err error) []string {
	keys := appendObjects(nil, err)
	slices.Sort(keys)
	return slices.Compact(keys)
}

func appendObjects(keys []string, err error) []string {
	switch e := err.(type) { //nolint:errorlint // errors.As finds only the first of them
	case *backend.MissingError:
		return append(keys, e.Object)
	case *backend.CorruptError:
		return append(keys, e.Object)
	case interface{ Unwrap() error }:
		return appendObjects(keys, e.Unwrap())
	case interface{ Unwrap() []error }:
		for _, part := range e.Unwrap() {
			keys = appendObjects(keys, part)
		}
	}
	return keys
}
