package errkind

import "errors"

// ErrNotKept ends an instance with a failed event that can neither be stored nor be told to anybody.
var ErrNotKept = errors.New("an event has failed and cannot be kept, so nothing since the last commit counts " +
	"(fix the cause, give the events a type that can be stored, or set App.DeadLetter)")

// Unfinished is the reason of a rejection that is about all the work that waits, and not about one event.
type Unfinished struct{ Err error }

func (e Unfinished) Error() string { return e.Err.Error() }
func (e Unfinished) Unwrap() error { return e.Err }
