package csqlite

// #cgo LDFLAGS: -lsqlite3
// #include "counts.h"
import "C"

import (
	"errors"
	"fmt"
	"unsafe"
)

// Counts is a database with its prepared statements. One goroutine may use it at a time.
type Counts struct{ state *C.counts }

// Open opens a database, and runs the statements of setup. The statement add adds one to the key
// that is its parameter, and read returns the count. If read is empty, add must return the count.
func Open(path, setup, add, read string) (Counts, error) {
	c := Counts{new(C.counts)}
	if C.counts_open(c.state, text(path), text(setup), text(add), text(read)) != 0 {
		return Counts{}, errors.Join(failure(c.state.db, "open "+path), c.Close())
	}
	return c, nil
}

// Add adds one to each key in one transaction, and replaces the key by its count.
func (c Counts) Add(keys []int64) error {
	if C.counts_add(c.state, (*C.int64_t)(unsafe.SliceData(keys)), C.int(len(keys))) != 0 {
		return failure(c.state.db, "add")
	}
	return nil
}

// Close closes the database.
func (c Counts) Close() error {
	if C.counts_close(c.state) != 0 {
		return failure(c.state.db, "close")
	}
	*c.state = C.counts{}
	return nil
}

func failure(db *C.sqlite3, operation string) error {
	return fmt.Errorf("sqlite: %s: %s", operation, C.GoString(C.sqlite3_errmsg(db)))
}

// text returns a string that C may read during one call.
func text(s string) *C.char { return (*C.char)(unsafe.Pointer(unsafe.StringData(s + "\x00"))) }
