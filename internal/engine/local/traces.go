package local

import (
	"fmt"
	"runtime"
	"strings"

	"github.com/sheaf-go/sheaf/internal/partition/stall"
)

// maxTraces bounds the text of all stack traces, and so the pause of the process while it is made (I8). That is some 30,000 goroutines.
const maxTraces = 32 << 20

// goroutines returns the stack traces of all goroutines. A profile of package pprof needs no pause, but would add 230 kB to every program.
func goroutines() string {
	text := make([]byte, min(maxTraces, 1<<20+2<<10*runtime.NumGoroutine()))
	return string(text[:runtime.Stack(text, true)])
}

// stackOf finds the functions that the actor of a watch has called, the innermost first.
func stackOf(w *stall.Watch, traces string) (stack []string) {
	before, _, found := strings.Cut(traces, fmt.Sprintf(".receiveUnder(%p", w))
	if !found {
		return nil
	}
	calls, _, _ := strings.Cut(before[max(0, strings.LastIndex(before, "\n\n")):], "/vnode.(*Actor[")
	function := ""
	for line := range strings.Lines(calls) {
		if place, indented := strings.CutPrefix(line, "\t"); indented {
			place, _, _ = strings.Cut(strings.TrimSpace(place), " +0x")
			stack = append(stack, function+" "+place)
		} else {
			function = line[:max(0, strings.LastIndexByte(line, '('))]
		}
	}
	return stack
}
