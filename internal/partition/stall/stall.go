// Package stall finds out in which call of the app an actor is stuck, and lets another actor take its place.
//
// An actor enters its [Watch] once for a whole batch, so an event pays nothing for it.
package stall

import (
	"runtime"
	"sync"
	"sync/atomic"
)

// Place says how far an actor is within a batch.
type Place struct{ Event, Key int }

// Call describes a call of the app.
type Call struct {
	Doing      string
	Origin     string // of the event, as are the next two; empty if there is none
	Generation uint64
	Position   uint64
	Key        any // of the app's type; nil if there is none
}

// Caller is an actor that calls the app. Its methods run in another goroutine, while the actor cannot leave the watch.
type Caller interface {
	Place() Place
	Call(at Place) Call
	// Dismiss gives back what the actor holds of its instance. Only an actor that applies events of a source is dismissed.
	Dismiss()
}

// Peek reads a number that another goroutine writes without a lock, since an atomic store would slow down each event. By Go's memory model,
// such a read of one word returns a value that was written, and the caller wants only one that has stood for seconds.
//
//go:norace
//go:noinline
func Peek(n *int) int { return *n }

// Watch is shared by one actor at a time and by the goroutine that looks after it.
type Watch struct {
	dismissed atomic.Bool

	mu     sync.Mutex // guards the fields below
	caller Caller     // nil while the app is not called
	place  Place      // at the last look
	looks  int        // looks in a row that found the same call
	lag    error
}

// Enter says that the actor is about to call the app.
func (w *Watch) Enter(c Caller) { w.Step(func() { w.caller = c }) }

// Step runs a change of what [Caller.Call] reads.
func (w *Watch) Step(change func()) {
	w.mu.Lock()
	change()
	w.looks = 0
	w.mu.Unlock()
}

// Leave says that the app has returned. If the actor was dismissed meanwhile, Leave ends its goroutine.
func (w *Watch) Leave() {
	if w.Enter(nil); w.Dismissed() {
		runtime.Goexit()
	}
}

// Dismissed reports whether another actor has taken the place.
func (w *Watch) Dismissed() bool { return w.dismissed.Load() }

// Lags sets why the actor is behind with work that does go on; nil if it is not.
func (w *Watch) Lags(why error) { w.Step(func() { w.lag = why }) }

// Look returns the call that more than some looks in a row have found, or nil, and what was passed to Lags. It dismisses the actor if
// the call is needless.
func (w *Watch) Look(looks int, needless func(Call) bool) (stuck *Call, lag error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.caller == nil {
		return nil, w.lag
	}
	if at := w.caller.Place(); at != w.place {
		w.place, w.looks = at, 0
	}
	if w.looks++; w.looks <= looks {
		return nil, w.lag
	}
	call := w.caller.Call(w.place)
	if !needless(call) {
		return &call, w.lag
	}
	w.dismissed.Store(true)
	w.caller.Dismiss()
	return nil, nil
}
