package entity

import (
	"errors"
	"fmt"
	"sync/atomic"
	"unsafe"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/internal/entities/work"
)

// This file has what a turn does around its method.

// runMethod runs that of a job on a field, and returns the error that undoes the turn, or nil.
func (t *Turn) runMethod(j *job, field *unsafe.Pointer) error {
	err := runSafely(j.runnable, t, unsafe.Pointer(field)) // the whole job would go to the heap
	if err != nil && isKept(err) {
		err = t.holdToKeep(err)
	}
	if j.role == laterRun {
		err = t.refuseAfterSteps(j, err)
	}
	if t.steps != nil {
		err = t.endRun(err)
	}
	if t.next != nil {
		err = t.checkContinued(err)
	}
	if err == nil && t.deleted && t.list.visits { // after the steps, which Leave cannot have, and before the rows close
		err = runSafely(farewell{}, t, unsafe.Pointer(field))
	}
	if t.usesRows() {
		err = t.finishRows(err)
	}
	if err == nil && len(t.added) > 0 {
		err = t.checkCalls()
	}
	if err != nil && j.mayBeRefused() {
		err = j.refusalFor(err) // only now, so that none of its steps begins
	}
	if j.dry != nil {
		err = j.dry.end(t, *field, err)
	}
	return err
}

// checkCalls returns an error if the turn would leave its entity with too many calls. One that makes too many
// by itself is refused. Any other can succeed once earlier calls have ended.
func (t *Turn) checkCalls() error {
	open := len(t.work.In(work.Calls))
	if open+len(t.added) <= work.MaxCalls {
		return nil
	}
	made := 0
	for i := range t.added {
		if t.added[i].IsOpenCall() {
			made++
		}
	}
	for i := range t.cancelled {
		if t.cancelled[i].IsOpenCall() {
			open--
		}
	}
	if t.ending != nil && t.ending.IsOpenCall() {
		open--
	}

	const text = "%w: an entity of the kind %s would have %d pending calls, at most %d are allowed: " +
		"spread them over more entities, or let Done make the next one"
	why := fmt.Errorf(text, sheaf.ErrTooLarge, kindIn(t.key), open+made, work.MaxCalls)
	switch {
	case made == 0 || open+made <= work.MaxCalls:
		return nil
	case made > work.MaxCalls:
		return &panicked{oversized{why}}
	}
	return &panicked{full{why}}
}

// checkWrites follows a method that has succeeded, and has changed the state or not. It returns why the command
// must not commit: it is a request without a word, or it passes a holder.
func (t *Turn) checkWrites(changed bool) error {
	writes := changed || t.changesRows()
	switch {
	case t.waiter.mustOnlyRead() && (writes || t.hasOtherEffects()):
		return t.refusalToWrite()
	case t.role != passing:
		return nil
	case !writes && !t.deleted && len(t.cancelled) == 0:
		if t.ending != nil && t.ending.IsTimer() && t.abortion == nil {
			return errStopsNothing
		}
		return nil
	case t.abortion != nil:
		return &panicked{errAbortUndone}
	}
	return &panicked{errPassingChange}
}

// errPassingChange is the fault of a command that passes a holder, and changes the state.
var errPassingChange = errors.New("it has the method Passes, and so must not change or delete a held entity, " +
	"or cancel its timers and calls")

// errAbortUndone is that fault in a command that has also called [Turn.Abort].
var errAbortUndone = fmt.Errorf("its Abort was undone: %w", errPassingChange)

// errStopsNothing undoes the turn of a timer that passes a holder, and does not abort that.
// It has seen the state from before the holder, which may be about to cancel the timer:
// "if unpaid, free the seat" must wait for the payment.
var errStopsNothing = errors.New("the timer has not stopped the holder")

// uncommitted returns the outcome of a run that an error undoes.
func (t *Turn) uncommitted(err error) outcome {
	switch {
	case err != errGoesOn: //nolint:errorlint // within another error it is that error
		return failed(err)
	case t.repeats != nil:
		return outcome{result: ranRepeats, repeat: t.repeats}
	}
	return outcome{result: ranWaits, suspension: t.waits}
}

// restore undoes the change of the state. If that fails, the vnode restarts from its sealed slice.
func (t *Turn) restore() {
	if err := t.before.Restore(); err != nil {
		panic(fmt.Errorf("decode the state as it was before the turn: %w", err))
	}
}

// reset prepares a turn for the next use, in which prepare sets its other fields. It keeps the room of
// the lists sends, added and cancelled, but not the bytes that their items refer to.
func (t *Turn) reset() {
	if t.hasStaged() || len(t.caused) > 0 {
		clear(t.sends)
		clear(t.added)
		clear(t.cancelled)
		t.sends = t.sends[:0]
		t.added = t.added[:0]
		t.cancelled = t.cancelled[:0]
		t.cancelledRefs = nil
		t.stopped = nil
		t.caused = nil
	}
	t.before.Reset()
	t.turn, t.work = nil, nil // until the next use, Now and Emit panic in a kept turn
	t.rows.head, t.rows.edit = nil, nil
	t.rows.fault = nil
	t.ending = nil
	t.trace = ""
	t.guest = ""
	t.deleted = false
	t.dropped = nil
	t.dropsAll = false
	t.report = nil
	t.due = nil
	t.unstaged = nil
	t.waiter = nil
	t.abortion = nil
	t.reserved = nil
	t.unmarked = false
	t.dry = nil
	t.draft = nil
	t.emitted = 0
	t.given = 0
	t.versions = turnVersions{}
	t.looked = atomic.Bool{}
	t.shares = atomic.Bool{}
	t.value, t.content = nil, nil
	t.role = noSteps
}

// hasStaged reports whether a turn has asked for more than a change of its state.
func (t *Turn) hasStaged() bool {
	return len(t.sends)+len(t.added)+len(t.cancelled)+len(t.stopped) > 0 || t.ending != nil || t.deleted
}
