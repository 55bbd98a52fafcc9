package query

import (
	"reflect"
	"runtime"
	"strings"

	"github.com/sheaf-go/sheaf/vnode"
)

// isInTurn looks for the vnode among the callers, since Go gives a goroutine no identity. It does not find a query in a
// goroutine that a turn has started and waits for. That one ends at its deadline.
func isInTurn() bool {
	ofVnode := reflect.TypeFor[vnode.Turn]().PkgPath() + "."
	var callers [32]uintptr
	for skip := 0; ; skip += len(callers) {
		n := runtime.Callers(skip, callers[:])
		for _, pc := range callers[:n] {
			if strings.HasPrefix(runtime.FuncForPC(pc-1).Name(), ofVnode) {
				return true
			}
		}
		if n < len(callers) {
			return false
		}
	}
}
