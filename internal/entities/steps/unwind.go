package steps

import (
	"errors"
	"runtime"
)

// A Wait ends its run with a panic, but only where that is harmless. In another goroutine it would end
// the process. During a real panic it would hide that, and a deferred step would begin as if the method
// had come to its end. In both cases the Wait returns an error instead, and the run does not count.

// ErrRunEnded is the value of that panic, and that error.
var ErrRunEnded = errors.New("the step has no result yet, so this run of the method does not count")

// mostStrays is how often a method may go on after the end of its run. Beyond that it is retrying
// in a loop, which no error will end.
const mostStrays = 2 * ceiling * maxSteps

// unwinding is the part of a [Run] that ends it.
type unwinding struct {
	suspended bool // a Wait has ended the run, whatever the method has done since
	unwound   bool // with a panic
	strays    int  // counts the calls of unwind
	ended     bool // the method is over; only a goroutine that it has left behind still comes here
}

// IsSuspended reports whether a Wait has ended the run. What the method still does is deferred, or astray.
func (r *Run) IsSuspended() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.suspended
}

// Suspend ends the run as the Wait for a new step does. Where it cannot panic, it returns [ErrRunEnded].
func (r *Run) Suspend() error {
	Handle{run: r, stored: none}.Wait()
	return ErrRunEnded
}

// NeedsHold lets a first run end with a round, even if it has started no step.
func (r *Run) NeedsHold() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.suspended = r.suspended || !r.hasOpenSteps()
}

// Unwound is [Run.Suspend] for a caller that knows a panic to be harmless. It returns the value for that.
func (r *Run) Unwound() error {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.suspended = true
	r.unwound = true
	return ErrRunEnded
}

// unwind leaves the method if it can.
func (r *Run) unwind() {
	r.strays++
	loops := r.strays > mostStrays
	own, panicking := r.runtime.Stack()

	switch {
	case own && (!panicking || r.unwound):
		r.unwound = r.suspended
		panic(ErrRunEnded)
	case own && loops:
		panic(errors.New("a deferred function retries a step without end, during a panic"))
	case loops:
		runtime.Goexit()
	}
}
