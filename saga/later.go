package saga

import (
	"fmt"

	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/internal/inside"
)

// signalName is the stored name of [Signal].
const signalName = "Signal"

// lacking returns what a turn panics with that needs a step or a field of a later release. The turn is
// undone, and waits for that release.
func lacking(what error) error {
	return inside.Lacking{Err: fmt.Errorf("%w: %w", entity.ErrUnknownCommand, what)}
}

// signalWaits precedes the time-out of a wait. It reports whether a signal has come in time, but could not
// run yet. The time-out of an unknown step waits in any case: this release may have no way to take its signal.
func (r run) signalWaits(x *StepState) bool {
	if r.bundle.Hastened() {
		return false
	}
	r.mustStep(x)
	return r.bundle.Holds(signalName)
}
