package view

import (
	"errors"
	"fmt"
	"path"
	"reflect"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/actors/api"
)

// A function of the program that panics for one key costs only that key its place: in the view if it
// is the filter, and else in its index. The status says so for as long as the key keeps that state.

// omissions holds what the status says about such keys.
type omissions struct {
	mu     sync.Mutex // guards the fields below
	err    error
	report func(error) // shows a problem in an instance, or ends it; nil if there is no instance
}

// views numbers the views of instances, so that one does not end the problem of another.
var views atomic.Int64 //nolint:gochecknoglobals // views know nothing of each other

// showIn makes the omissions a problem of an instance, until the result is called.
func (o *omissions) showIn(report func(api.ProblemKind, string, error)) (end func()) {
	doing := fmt.Sprintf("keep all keys in view %d", views.Add(1))
	o.mu.Lock()
	defer o.mu.Unlock()
	o.report = func(err error) { report(api.ProblemPanic, doing, err) }
	o.report(o.err)
	return func() {
		o.mu.Lock()
		defer o.mu.Unlock()
		o.report(nil)
		o.report = nil
	}
}

func (o *omissions) set(all []error) {
	err := errors.Join(all...)
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.report != nil && fmt.Sprint(err) != fmt.Sprint(o.err) {
		o.report(err)
	}
	o.err = err
}

func (o *omissions) get() error {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.err
}

// leftOut returns the error of a filter or an index that lacks some keys. It names one of them.
func leftOut[K sheaf.Key](who, count string, key K, why error) error {
	const format = "%s panicked for key %.200q %w; keys that it leaves out until they change: %s"
	return fmt.Errorf(format, who, fmt.Sprint(key), why, count)
}

// recoverKey is deferred around a call of the program for one key. The error of a panic has its place
// and a short text, and does not keep the value.
func recoverKey(err *error) {
	value := recover()
	if value != nil {
		*err = fmt.Errorf("at %s: %.300s", placeInProgram(), fmt.Sprint(value))
	}
}

// placeInProgram returns the file and line of the innermost caller that is not a part of Go's runtime,
// of this package or of package entity.
func placeInProgram() string {
	module := path.Dir(reflect.TypeFor[Status]().PkgPath())
	passed := []string{"runtime.", "internal/", module + "/view.", module + "/entity."}
	var callers [16]uintptr
	frames := runtime.CallersFrames(callers[:runtime.Callers(2, callers[:])])
	for {
		f, more := frames.Next()
		if !more || !hasAnyPrefix(f.Function, passed) {
			return fmt.Sprintf("%s:%d", path.Base(f.File), f.Line)
		}
	}
}

func hasAnyPrefix(text string, prefixes []string) bool {
	for _, prefix := range prefixes {
		if strings.HasPrefix(text, prefix) {
			return true
		}
	}
	return false
}
