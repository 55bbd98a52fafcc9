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

// Rows cannot be opened without cgo.
type Rows struct{}

// OpenRows says what is missing.
func OpenRows(_, _ string) (Rows, error) { return Rows{}, errNoCgo }

// Append says what is missing.
func (Rows) Append([]byte) error { return errNoCgo }

// Put says what is missing.
func (Rows) Put(int64, []byte) error { return errNoCgo }

// Last says what is missing.
func (Rows) Last(int, []byte) (int, error) { return 0, errNoCgo }

// Close does nothing.
func (Rows) Close() error { return nil }
