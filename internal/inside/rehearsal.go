package inside

import (
	"time"

	"github.com/sheaf-go/sheaf/internal/entities/pending"
)

// Rehearsal is what a method of an entity has done in a turn that a test gave it. If it has failed,
// only the error is set.
type Rehearsal struct {
	Sent      []Sent
	Called    []any // requests
	Repeated  []Repeated
	Cancelled []any // commands of timers and schedules, and requests

	Refusal error // what the method has returned
	Fault   error // the method has panicked, or could not run
}

// Repeated is a schedule that a turn has begun or replaced.
type Repeated struct {
	Name    string
	Command any
	pending.Recurrence
}

// Due is what entity.Turn.Due returns.
type Due struct {
	At     time.Time
	Missed int
}

// Sent is sheaftest.Sent.
type Sent struct {
	To      string
	Command any
	After   time.Duration
}
