package steps

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"github.com/sheaf-go/sheaf/internal/base/errkind"
)

// Verdict is what follows from a run. At most one field is set. If none is, the command ends with what
// its method has returned.
type Verdict struct {
	Round   *Round  // the command waits
	Fault   error   // it is stuck
	Repeat  *Repeat // one of its steps begins once more
	Refusal error   // it ends with this error, whatever its method has done
}

// Repeat names stored steps that are to begin once more.
type Repeat struct {
	// Undoings have failed unheard, and Why names the first. Without any, the other fields name one step.
	Undoings []int
	Why      error

	Index int
	// Anew says that the step has had no effect. It is forgotten, so that the next run finds it new. Otherwise it is a
	// call in doubt; see [Step.AskAgain].
	Anew bool
}

// UnfollowedError is the fault of a run that has not started all stored steps, or cannot read a result.
type UnfollowedError struct {
	Err error
	// Field is one in which a step differs, such as "charge.Cents"; empty if that is not the reason.
	Field string
}

func (e *UnfollowedError) Error() string { return e.Err.Error() }
func (e *UnfollowedError) Unwrap() error { return e.Err }

// End follows the method. It takes the panic that has escaped from that, or nil, and how the method has ended.
func (r *Run) End(panicked error, end Ending) Verdict {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.ended = true
	if r.unwound || errors.Is(panicked, ErrRunEnded) {
		panicked = nil // it only follows from the end of the run
	}

	switch fault := cmp.Or(r.fault, panicked, r.whyNotAtomic()); {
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
	case r.awaitsWord() && r.visits[r.lackingWord()].word != noWord: // a deploy has added it
		return Verdict{Repeat: &Repeat{Index: r.lackingWord(), Anew: true}}
	case r.awaitsWord():
		return Verdict{Fault: r.lackOfWord()}
	case r.hasBlindUndoing():
		return Verdict{Fault: errBlindUndoing}

	case r.suspended, r.hasOpenSteps():
		return r.endWithRound(end)
	case r.unheardUndoings() != nil:
		return r.repeatUndoings(r.unheardUndoings())
	case r.lackingWord() != none:
		return Verdict{Refusal: errkind.MarkFault(r.lackOfWord())}
	case r.cut:
		return r.forceRefusal(r.hold.Interruption)
	case r.Terms.Root != "" && !end.Refused:
		return Verdict{Refusal: r.whyNoCommit()}
	}

	fault := r.whyNoRollback(end)
	if doubt, is := errors.AsType[*DoubtError](fault); is && r.mayAskAgain(doubt.Index) {
		return Verdict{Repeat: &Repeat{Index: doubt.Index}}
	}
	return Verdict{Fault: fault}
}

// whyNoRollback returns nil unless the method's error must not roll its turn back.
func (r *Run) whyNoRollback(end Ending) error {
	if !end.rollsBack() || r.hasBegunUndoings() {
		return nil
	}
	if x := r.lastWithoutWord(); x != nil {
		return fmt.Errorf("%v has succeeded, and the method has then returned an error: %s", x, wordRemedy)
	}
	if i := r.unsettled(); i != none && !end.Retried { // a saga's next try makes that call again
		return &DoubtError{Index: i, name: withID(&r.hold.Steps[i])}
	}
	return nil
}

// forceRefusal ends the command against its method, unless that would roll its turn back beside a step that stays.
func (r *Run) forceRefusal(why error) Verdict {
	if i := r.staying(); i != none {
		const text = "%s stays, so Sheaf does not end the command for this error: %w"
		return Verdict{Fault: fmt.Errorf(text, withID(&r.hold.Steps[i]), why)}
	}
	return Verdict{Refusal: why}
}

func (r *Run) endWithRound(end Ending) Verdict {
	// The method waits for a compensation, so these are not its last steps.
	if r.isAborted() && r.suspended {
		r.skipForward()
	}
	if !r.applyLimits() {
		return r.endWithoutReserve()
	}

	round := &Round{Steps: r.fresh, Returned: !r.suspended, earlier: r.hold.Steps}
	round.Commits = round.Returned && !end.Refused
	if r.Terms.MustOnlyRead && has(round.Steps, (*Step).saysItWrites) {
		return Verdict{Refusal: WriteError{}}
	}
	if r.Terms.Root != "" {
		round.join()
	} else if err := r.applyWords(round); err != nil {
		return Verdict{Fault: err}
	}
	if r.skipped > 0 {
		round.Steps = slices.Insert(round.Steps, 0, r.skippedStep())
	}
	return Verdict{Round: round}
}

func (r *Run) endWithoutReserve() Verdict {
	r.exhausted = true
	if r.Terms.Root != "" {
		return Verdict{Refusal: errLimit} // all its steps are rolled back
	}
	return r.forceRefusal(ErrNoReserve)
}
