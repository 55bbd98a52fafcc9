package errkind

import "errors"

// LateAdvice ends the text of [ErrLate]. A report that knows the cause gives better advice in its place.
const LateAdvice = ": raise App.Lateness or the Grace, or give late events an output"

// ErrLate is window.ErrLate.
var ErrLate = errors.New("the event came too late" + LateAdvice)

// Late wraps an [ErrLate] of a source's event, and has the same text.
type Late struct {
	Err error
	// StepBack is by how many milliseconds the event is older than the newest sealed event of its source; 0 if it
	// is not, or there is none.
	StepBack int64
}

func (e Late) Error() string { return e.Err.Error() }
func (e Late) Unwrap() error { return e.Err }
