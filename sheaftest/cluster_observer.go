package sheaftest

import (
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/zap"

	"github.com/sheaf-go/sheaf/internal/entities/extension"
)

// FailOnPanic makes the test fail at its end if a method of an entity has panicked, even if the test has
// called this later. Without it, the cluster only logs each panic: a sent command that panics is not
// rejected, but waits for a fix, so the test may well pass.
//
// It needs an app of entity.NewApp. In any other app, an event that panics waits for a fix too: to see such
// events, give the app a DeadLetter.
func (c *Cluster[K, E, S]) FailOnPanic() {
	c.t.Helper()
	if c.rejections == nil {
		c.t.Fatal("FailOnPanic needs an app of entity.NewApp: give any other app a DeadLetter")
	}
	c.observer.failsOnPanic = true
}

// observer is the [extension.Tester] of a cluster's members.
type observer struct {
	log          *zap.Logger
	tester       *tester // nil outside [EachFault]
	failsOnPanic bool    // used by the test alone

	isRolling atomic.Bool // see [Roll]

	highestRun int // of the versions of the app that members have run; used by the test alone

	mu           sync.Mutex // guards the fields below
	panics       []string   // each only once, although its command is tried again
	highestAsked int        // of the arguments of BeganSince that were above the version of their member
}

func newObserver(t *testing.T, log *zap.Logger) *observer {
	o := &observer{log: log}
	if x, has := testers.Load(t); has {
		o.tester = x.(*tester)
		o.failsOnPanic = true
	}
	return o
}

// Panicked implements [extension.Tester].
func (o *observer) Panicked(key, method string, err error) {
	text := fmt.Sprintf("%s of %.100q: %v", method, key, err)
	o.mu.Lock()
	defer o.mu.Unlock()
	if !slices.Contains(o.panics, text) {
		o.panics = append(o.panics, text)
		o.log.Warn(text)
	}
}

// AskedVersion implements [extension.Tester].
func (o *observer) AskedVersion(version int) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.highestAsked = max(o.highestAsked, version)
}

// unraisedVersion returns an error if a method has asked for a version that no member has run. It would panic in
// a real program.
func (o *observer) unraisedVersion() error {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.highestAsked <= o.highestRun {
		return nil
	}
	const text = "a method has called BeganSince(%d), but the highest App.Version of the test is %d: raise that"
	return fmt.Errorf(text, o.highestAsked, o.highestRun)
}

// Refusal implements [extension.Tester].
func (o *observer) Refusal(command, stepID string) error {
	if o.tester == nil {
		return nil
	}
	return o.tester.refusal(command, stepID)
}

// Attempt implements [extension.Tester].
func (o *observer) Attempt(a extension.Attempt, function func() ([]byte, error)) ([]byte, error) {
	if o.isRolling.Load() {
		<-time.After(callPause)
	}
	if o.tester == nil {
		return function()
	}
	return o.tester.attempt(a, function)
}

// hasFault reports whether the test runs with one, which may well lead to rejections.
func (o *observer) hasFault() bool { return o.tester != nil && o.tester.fault != fault{} }

// unexpectedPanics returns an error if the test is to fail for panics.
func (o *observer) unexpectedPanics(r *room) error {
	if !o.failsOnPanic {
		return nil
	}
	synctest.Wait()
	r.finish() // a command that was sent last may not have had its turn

	o.mu.Lock()
	defer o.mu.Unlock()
	var all []error
	for _, text := range o.panics[:min(len(o.panics), mostShown)] {
		all = append(all, errors.New(text))
	}
	return errors.Join(all...)
}

// outlastFault skips the time that the fault of the run still takes.
func (o *observer) outlastFault(r *room) error {
	if !o.hasFault() {
		return nil
	}
	r.finish() // the call that the fault is for may be about to begin
	if left := o.tester.timeLeft(); left > 0 {
		return r.skip(left)
	}
	return nil
}
