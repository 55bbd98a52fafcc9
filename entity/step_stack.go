package entity

import (
	"reflect"
	"runtime"
	"slices"
)

// A panic may end a run only in the goroutine of its method, and not during another panic. Go gives a
// goroutine no identity, so this file looks for the caller of the method in the stack.

// ownFrames counts runtime.Callers, a function of this file, and its caller.
const ownFrames = 3

// Stack implements [steps.Runtime].
func (stepRuntime) Stack() (own, panicking bool) {
	var frames [8]uintptr
	for skip := ownFrames; ; skip += len(frames) {
		n := runtime.Callers(skip, frames[:])
		depth, hasPanic := depthOfRun(frames[:n])
		panicking = panicking || hasPanic
		if depth > 0 || n < len(frames) {
			return depth > 0, panicking
		}
	}
}

// canUnwind is a quick Stack for an Until in a review; false if it is unsure. The commands of a type
// mostly come there by the same calls, so it reads only as many frames as last time, and looks none up.
func (t *Turn) canUnwind() bool {
	var frames [16]uintptr
	if known := t.part.wayToUntil.Load(); known != nil {
		n := runtime.Callers(ownFrames, frames[:len(*known)])
		if slices.Equal(frames[:n], *known) {
			return true
		}
	}
	depth, panicking := depthOfRun(frames[:runtime.Callers(ownFrames, frames[:])])
	if depth == 0 || panicking {
		return false
	}
	way := make([]uintptr, depth)
	copy(way, frames[:])
	t.part.wayToUntil.Store(&way)
	return true
}

// depthOfRun counts some frames up to that of [runSafely]; 0 if that is not among them. It also reports
// whether it has met a panic.
func depthOfRun(frames []uintptr) (depth int, panicking bool) {
	caller := reflect.ValueOf(runSafely).Pointer()
	for i, pc := range frames {
		f := runtime.FuncForPC(pc - 1)
		if f.Entry() == caller {
			return i + 1, panicking
		}
		panicking = panicking || f.Name() == "runtime.gopanic"
	}
	return 0, panicking
}
