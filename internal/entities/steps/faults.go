package steps

import (
	"errors"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
)

// A method may put the error of a step into its own with %v, which keeps the text and drops all else.
// This file finds that text again, so that a fault stays one.

// watchedFault is the error of a step, and knows whether the method has asked for its text.
type watchedFault struct {
	err  error
	read atomic.Bool
}

func (e *watchedFault) Error() string {
	e.read.Store(true)
	return e.err.Error()
}

// Unwrap returns a list, so that errors.Unwrap gives the method no error that is not watched.
func (e *watchedFault) Unwrap() []error { return []error{e.err} }

// WatchFault returns the error that the method is to get for a step whose error no client may see.
func (r *Run) WatchFault(err error) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	watched := &watchedFault{err: err}
	r.watched = append(r.watched, watched)
	return watched
}

// IsFaultQuoted reports whether a text of the method has that of such an error, also as %q writes it. If
// the method has never read that error, the words are its own, although they are the same.
func (r *Run) IsFaultQuoted(text string) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.ContainsFunc(r.watched, func(e *watchedFault) bool {
		plain := e.err.Error()
		if !e.read.Load() || plain == "" {
			return false
		}
		quoted := strconv.Quote(plain)
		return strings.Contains(text, plain) || strings.Contains(text, quoted[1:len(quoted)-1])
	})
}

// IsAdded is errors.Is for the error of a method, but does not look into the faults of its steps. So it
// reports whether the method itself has put a kind there.
func IsAdded(err, kind error) bool {
	if _, isOfStep := err.(*watchedFault); isOfStep || err == nil { //nolint:errorlint // it walks the tree itself
		return false
	}
	if reflect.TypeOf(kind).Comparable() && err == kind { //nolint:errorlint // as above
		return true
	}
	if own, has := err.(interface{ Is(error) bool }); has && own.Is(kind) {
		return true
	}
	if joined, is := err.(interface{ Unwrap() []error }); is {
		return slices.ContainsFunc(joined.Unwrap(), func(part error) bool { return IsAdded(part, kind) })
	}
	return IsAdded(errors.Unwrap(err), kind)
}
