package csqlite

// #include "rows.h"
import "C"

import (
	"errors"
	"unsafe"
)

// Rows is a database with a log. One goroutine may use it at a time.
type Rows struct{ state *C.rows }

// OpenRows opens a database, and runs the statements of setup. They must create the table log, with the
// columns key and value.
func OpenRows(path, setup string) (Rows, error) {
	r := Rows{new(C.rows)}
	code := C.rows_open(r.state, text(path), text(setup))
	err := r.check("open "+path, code)
	if err != nil {
		return Rows{}, errors.Join(err, r.Close())
	}
	return r, nil
}

// Append adds a row in one transaction.
func (r Rows) Append(value []byte) error {
	return r.check("append", C.rows_append(r.state, unsafe.Pointer(&value[0]), C.int(len(value))))
}

// Put replaces a row in one transaction.
func (r Rows) Put(key int64, value []byte) error {
	return r.check("put", C.rows_put(r.state, C.int64_t(key), unsafe.Pointer(&value[0]), C.int(len(value))))
}

// Last copies the values of the last n rows, as far as they fit, and returns their size.
func (r Rows) Last(n int, into []byte) (int, error) {
	var size C.int
	code := C.rows_last(r.state, C.int(n), (*C.char)(unsafe.Pointer(&into[0])), C.int(len(into)), &size)
	return int(size), r.check("read", code)
}

// Close closes the database.
func (r Rows) Close() error {
	err := r.check("close", C.rows_close(r.state))
	*r.state = C.rows{}
	return err
}

func (r Rows) check(operation string, code C.int) error {
	if code != 0 {
		return failure(r.state.db, operation)
	}
	return nil
}
