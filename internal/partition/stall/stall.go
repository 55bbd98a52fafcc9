// Package stall finds out in which call of the app an actor is stuck or slow, and lets another actor take its place.
//
// An actor enters its [Watch] once for a whole batch, and another goroutine looks at it now and then. So an event pays one load for it, and in an app
// with a time-out for turns, two atomic additions.
package stall

import (
	"runtime"
	"sync"
	"sync/atomic"
	"time"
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
	// Progress returns the number of events that the actor has been through; false if the call is no update.
	Progress() (events int, updates bool)
	// InTurn reports whether the call is an update or a wake-up.
	InTurn() bool
	// Condemn makes the actors that follow reject the event or wake-up of the current turn.
	Condemn()
	// Dismiss gives back what the actor holds of its instance. Unless it is condemned, only an actor that applies events of a source is dismissed.
	Dismiss()
}

// Peek reads a number that another goroutine writes without a lock, since an atomic store would slow down each event. By Go's memory model,
// such a read of one word returns a value that was written, and the caller wants only one that has stood for seconds, or an estimate.
//
//go:norace
//go:noinline
func Peek(n *int) int { return *n }

// Signals to an actor, which it heeds after the current update.
const (
	dismissed uint32 = 1 << iota // another actor has taken the place
	halted                       // end the activation
	sampled                      // name the key
)

// Watch is shared by one actor at a time and by the goroutine that looks after it.
type Watch struct {
	timeout time.Duration // of a turn; 0 for none
	signals atomic.Uint32
	turns   atomic.Uint64 // see [Watch.Turn]
	replies atomic.Int64  // see [Watch.Replies]

	mu      sync.Mutex // guards the fields below
	caller  Caller     // nil while the app is not called
	place   Place      // at the last look
	looks   int        // looks in a row that found the same call
	lag     error
	crowder any // see [Watch.Replies]
	turn    lastingTurn
	streak  streak
	inTurn  bool // at the last call of StaysInTurns
}

// NewWatch returns the watch of an actor whose turns have a time-out; 0 for none.
func NewWatch(timeout time.Duration) *Watch { return &Watch{timeout: timeout} }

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
func (w *Watch) Dismissed() bool { return w.signals.Load()&dismissed != 0 }

// Signalled reports whether the actor is to call Heed.
func (w *Watch) Signalled() bool { return w.signals.Load() != 0 }

// Heed takes the key and origin of the update that has just returned, and reports whether the actor must apply no further event. If it was not
// dismissed, it ends its activation.
func (w *Watch) Heed(key any, origin string) (stop bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.streak.Key, w.streak.Origin = key, origin
	return w.signals.And(dismissed)&(dismissed|halted) != 0
}

// Lags sets why the actor is behind with work that does go on; nil if it is not.
func (w *Watch) Lags(why error) { w.Step(func() { w.lag = why }) }

// StaysInTurns is called at regular intervals. It reports whether both this call and the one before
// have found the actor in a turn.
func (w *Watch) StaysInTurns() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	before := w.inTurn
	w.inTurn = w.caller != nil && w.caller.InTurn()
	return before && w.inTurn
}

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
	w.dismiss()
	return nil, nil
}

func (w *Watch) dismiss() {
	w.turns.Or(abandoned)
	w.signals.Or(dismissed)
	w.caller.Dismiss()
}
