package steps

import (
	"slices"
	"strconv"

	"github.com/sheaf-go/sheaf/internal/base/errkind"

	"github.com/sheaf-go/sheaf/internal/entities/pending"
)

// After an abort, a new step fails within its run, as soon as the method waits for it. So even a loop
// of retries ends without a write. Only the number of such steps is stored, as one [Skipped] step before
// the next round. Without that, a later run could match one of them with an equal compensation. The
// round that a limit fails is stored in the same way.

// skipping is the part of a [Run] for steps that fail without a start.
type skipping struct {
	skipped      int           // new steps that have
	skippedUpTo  int           // the ordinal of the last of them
	skippedFlags pending.Flags // that any of them had
	passed       int           // steps so far of the stored Skipped step that is next

	ignored   int  // rounds in which the method has got the error of the abort
	ignoredAt int  // the run's clock at the last of these
	spared    size // of the values and compensations since the first
	cut       bool // the method must start no further step, and is being unwound
}

// whyCut returns the error of a step that a method starts after it was cut off.
func (r *Run) whyCut() *errkind.Error {
	if i := r.lackingWord(); i != none {
		return r.hold.Steps[i].Head.Failure
	}
	return r.hold.Interruption
}

func (r *Run) isAborted() bool { return r.hold.Flags.Has(pending.Aborted) }

// nextLeft returns the place of the first step that is left, or none. Values do not count, since those
// of a postponed round are stored before all of its steps.
func (r *Run) nextLeft() int {
	return slices.IndexFunc(r.left, func(i int) bool { return r.hold.Steps[i].Sort != Value })
}

// takeSkipped returns the index of the stored step that stands for x, or none.
func (r *Run) takeSkipped(x *Step) int {
	if !x.isForward() {
		return none
	}
	at := r.nextLeft()
	if at == none || r.hold.Steps[r.left[at]].Sort != Skipped {
		return none
	}
	i := r.left[at]
	r.passed++
	if strconv.Itoa(r.passed) == string(r.hold.Steps[i].Body) {
		r.left = slices.Delete(r.left, at, at+1)
		r.passed = 0
	}
	return i
}

// skipDoomed follows the Wait for a new step of an aborted command. If the step has failed already,
// those that were started since may still be the last ones, which are spared.
func (r *Run) skipDoomed(ordinal int) {
	if ordinal > r.skippedUpTo {
		r.skipForward()
	}
	r.replays = false
	r.seeAbort()
}

// skipForward fails the new steps that are no compensations.
func (r *Run) skipForward() {
	r.fresh = slices.DeleteFunc(r.fresh, func(x Step) bool {
		if !x.isForward() {
			return false
		}
		r.skipped++
		r.skippedUpTo = x.ordinal
		r.skippedFlags |= x.Flags
		r.noteUnstarted(&x)
		return true
	})
}

// skippedStep returns the step that stands for those.
func (r *Run) skippedStep() Step {
	x := Step{Sort: Skipped, Name: pending.SkippedName, Body: []byte(strconv.Itoa(r.skipped))}
	x.Flags = r.skippedFlags

	// It has no time, or Turn.Now would differ between this run and the next.
	if r.isAborted() {
		x.Flags |= pending.Aborted
		x.fail(r.hold.Interruption, 0)
	} else {
		x.fail(TooLarge(errLimit), 0)
	}
	return x
}

// seeAbort precedes each Wait that returns the error of an abort. It cuts off a method that has gone
// on for longer than any loop within the limits could. That happens at the same point of each run.
func (r *Run) seeAbort() {
	if r.ignoredAt == r.started.steps || r.cut {
		return
	}
	r.ignoredAt = r.started.steps
	r.ignored++
	if r.ignored > maxSteps || r.spared.exceeds(1) || r.ignored > 1 && r.started.exceeds(ceiling/2) {
		r.cut = true
		r.skipForward()
		r.unwind()
	}
}
