package query

import (
	"database/sql"
	"errors"
	"reflect"
	"runtime"
	"strings"

	"github.com/sheaf-go/sheaf/vnode"
)

// errInRead comes at once, since such queries would pass each test. Under load, they would each hold one connection and
// wait for another.
var errInRead = errors.New("a query cannot run in the function of Read: use that function's transaction")

// lend calls the function of a Read, and so marks the stack.
//
//go:noinline
func lend(tx *sql.Tx, to func(*sql.Tx) error) error { return to(tx) }

// checkCallers looks for a vnode or a Read among them, since Go gives a goroutine no identity. It does not find a query
// in a goroutine that those have started and wait for. That one ends at its deadline.
func checkCallers() error {
	ofVnode := reflect.TypeFor[vnode.Turn]().PkgPath() + ".(*actorCore)." // a sink runs below other code of that package
	ofRead := reflect.TypeFor[DB]().PkgPath() + ".lend"
	var callers [32]uintptr
	for skip := 0; ; skip += len(callers) {
		n := runtime.Callers(skip, callers[:])
		for _, pc := range callers[:n] {
			switch name := runtime.FuncForPC(pc - 1).Name(); {
			case strings.HasPrefix(name, ofVnode):
				return ErrInTurn
			case name == ofRead:
				return errInRead
			}
		}
		if n < len(callers) {
			return nil
		}
	}
}
