//go:build !cgo

package csqlite

import "errors"

var errNoCgo = errors.New("the C library of SQLite needs cgo: install a C compiler, and set CGO_ENABLED=1")

// Counts cannot be opened without cgo.
type Counts struct{}

// Open says what is missing.
func Open(_, _, _, _ string) (Counts, error) { return Counts{}, errNoCgo }

// Add says what is missing.
func (Counts) Add([]int64) error { return errNoCgo }

// Close does nothing.
func (Counts) Close() error { return nil }
