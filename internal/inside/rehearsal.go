package inside

import "time"

// Rehearsal is what a method of an entity has done in a turn that a test gave it. If it has failed,
// only the error is set.
type Rehearsal struct {
	Sent      []Sent
	Called    []any // requests
	Cancelled []any // commands of timers, and requests

	Refusal error // what the method has returned
	Fault   error // the method has panicked, or could not run
}

// Sent is sheaftest.Sent.
type Sent struct {
	To      string
	Command any
	After   time.Duration
}
