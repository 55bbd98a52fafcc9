package entity

import (
	"fmt"
	"reflect"
	"runtime"
	"strings"
)

// A collection panics to fail its turn, also for causes that are no bug: the store is down, the entity is
// full, or Open tries a holder without its pages. In a goroutine that the method has started, nobody
// would recover, and the process would end.

// containPanic is deferred around the work of a collection, outside its lock. In such a goroutine it
// fails the turn, and ends only that goroutine.
func (t *Turn) containPanic() {
	value := recover()
	if value == nil {
		return
	}
	if value == errTurnEnded || panicReachesTurn() {
		panic(value)
	}
	cause, isError := value.(error)
	if !isError {
		cause = fmt.Errorf("%v", value)
	}

	t.rows.mu.Lock()
	defer t.rows.mu.Unlock()
	if t.turn != nil && !t.rows.closed && t.rows.fault == nil {
		t.rows.fault = fmt.Errorf("its goroutine panicked at %s: %w", panicPlace(), cause)
	}
	runtime.Goexit()
}

// panicReachesTurn looks for the caller of the method, since Go gives a goroutine no identity. One of
// iter.Pull counts too: it passes a panic on to its caller, and would do the same with its exit.
func panicReachesTurn() bool {
	callers := make([]uintptr, 64)
	n := runtime.Callers(0, callers)
	for n == len(callers) {
		callers = make([]uintptr, 2*n)
		n = runtime.Callers(0, callers)
	}

	ofVisit := reflect.TypeFor[visit]().PkgPath() + ".(*visit)."
	frames := runtime.CallersFrames(callers[:n])
	for {
		f, more := frames.Next()
		if strings.HasPrefix(f.Function, ofVisit) || f.Function == "runtime.corostart" {
			return true
		}
		if !more {
			return false
		}
	}
}
