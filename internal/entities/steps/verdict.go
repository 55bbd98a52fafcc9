package steps

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
)

// Verdict is what follows from a run. At most one field is set. If none is, the command ends with what
// its method has returned.
type Verdict struct {
	Round   *Round // the command waits
	Fault   error  // it is stuck
	Refusal error  // it ends with this error, whatever its method has done
}

// UnfollowedError is the fault of a run that has not started all stored steps, or cannot read a result.
type UnfollowedError struct {
	Err error
	// Field is one in which a step differs, such as "charge.Cents"; empty if that is not the reason.
	Field string
}

func (e *UnfollowedError) Error() string { return e.Err.Error() }
func (e *UnfollowedError) Unwrap() error { return e.Err }

// End follows the method. Its argument is the panic that has escaped from that; nil if none has.
func (r *Run) End(panicked error) Verdict {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.ended = true
	if r.unwound || errors.Is(panicked, ErrRunEnded) {
		panicked = nil // it only follows from the end of the run
	}

	switch fault := cmp.Or(r.fault, panicked); {
	case fault != nil && len(r.left) > 0:
		return Verdict{Fault: &UnfollowedError{Err: fault}}
	case r.later && r.started.exceeds(ceiling) && len(r.left) == 0:
		return r.endWithoutReserve()
	case fault != nil:
		return Verdict{Fault: fault}

	// It starts nothing and does not end, so a random number in a request cannot charge twice.
	case len(r.left) > 0:
		const remedy = "%w: go back to the code that began the command, " +
			"or pass what differs through entity.Remember"
		return Verdict{Fault: fmt.Errorf(remedy, r.omitted(r.left[0]))}
	case r.shifted != nil:
		return Verdict{Fault: r.shifted}

	// A stored step still runs only if this run is a trial.
	case r.suspended, has(r.fresh, (*Step).takesTime), has(r.hold.Steps, func(x *Step) bool { return x.Running }):
		return r.endWithRound()
	case r.cut:
		return Verdict{Refusal: r.hold.Interruption}
	}
	return Verdict{}
}

func (r *Run) endWithRound() Verdict {
	// The method waits for a compensation, so these are not its last steps.
	if r.isAborted() && r.suspended {
		r.skipForward()
	}
	if !r.applyLimits() {
		return r.endWithoutReserve()
	}

	round := &Round{Steps: r.fresh, Returned: !r.suspended, earlier: r.hold.Steps}
	if r.skipped > 0 {
		round.Steps = slices.Insert(round.Steps, 0, r.skippedStep())
	}
	return Verdict{Round: round}
}

func (r *Run) endWithoutReserve() Verdict {
	r.exhausted = true
	return Verdict{Refusal: ErrNoReserve}
}
