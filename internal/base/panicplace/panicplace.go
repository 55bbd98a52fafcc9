// Package panicplace finds the line of a program at which it has panicked.
package panicplace

import (
	"fmt"
	"path"
	"runtime"
	"slices"
	"strings"
)

// Outside returns the innermost file and line of a panic that is being recovered. It passes Go's runtime, and the
// functions whose names begin with one of the prefixes, among which must be those that handle the panic.
func Outside(prefixes ...string) string {
	var callers [32]uintptr
	frames := runtime.CallersFrames(callers[:runtime.Callers(2, callers[:])])
	for {
		f, more := frames.Next()
		begins := func(prefix string) bool { return strings.HasPrefix(f.Function, prefix) }
		isPassed := begins("runtime.") || begins("internal/") || slices.ContainsFunc(prefixes, begins)
		if !more || !isPassed {
			return fmt.Sprintf("%s:%d", path.Base(f.File), f.Line)
		}
	}
}
