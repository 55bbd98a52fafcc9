package steps

import (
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
