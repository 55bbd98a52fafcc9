package entity

import (
	"errors"
	"fmt"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/internal/entities/extension"
	"github.com/sheaf-go/sheaf/internal/entities/pending"
	"github.com/sheaf-go/sheaf/internal/entities/queues"
	"github.com/sheaf-go/sheaf/internal/entities/work"
	"github.com/sheaf-go/sheaf/internal/partition/receipt"
	"github.com/sheaf-go/sheaf/internal/rows"
)

// This file decides what becomes of a command whose turn has not committed. It waits in its receiver if it cannot
// run. Only the fault of an input ends it, and only if its caller or the app's dead letters hear of that. If it is
// refused, refuse.go tells whoever waits for it. Most functions return the rejected event and its error, if these
// are to be reported.

// suspendEvent follows the first run of a command that has just arrived, and waits.
func (v *visit) suspendEvent(e Event, s *suspension) error {
	c, err := v.storable(e)
	if err != nil {
		return err // no step has started, and a sent command is encoded already
	}

	// The vnode bounds what keys send by taking turns back, which would refuse the command. It runs
	// again in a wake-up instead, and the vnode spreads those over several epochs.
	if len(s.Steps) > 1 && isEntity(c.from) && v.host.Swamped() {
		v.enqueue(c)
	} else {
		v.suspend(v.keepFor(c), s)
	}
	return nil
}

// suspendTask follows the run of a task that waits, or that repeats a step.
func (v *visit) suspendTask(next task, o *outcome) {
	v.lead = queues.Lead{} // only new steps inherit it
	switch {
	case o.result == ranRepeats:
		v.repeatStep(o.repeat)
	case next.IsHolder():
		v.suspendHolder(o.suspension)
	case next.plan != nil:
		v.suspendSchedule(next.plan, o.suspension)
	default:
		v.suspendFirst(*next.Item, o.suspension)
	}
}

// settleEvent follows an event that was rejected.
func (v *visit) settleEvent(e Event, cause error) (Event, error) {
	if rows.IsPage(v.key) {
		v.leave()
		return e, cause
	}
	v.takeLead(e)
	c, isEncoded := e.payload.(*encoded)
	if isEncoded && c.Form.IsAboutStep() {
		v.takeAboutStep(c, cause) // the key is barred, or the engine has taken the turn back
		return Event{}, nil
	}

	// A request whose command waits here must get no other outcome, even if the key is barred.
	collects := errors.Is(cause, extension.ErrCollects)
	if collects || isFault(cause) {
		switch r, repeats := v.routeRepeat(); {
		case repeats && r.way == toRefuse:
			v.leave()
			return e, r.why
		case repeats || collects:
			v.join(r.claim)
			return Event{}, nil
		}
	}
	v.rememberRejected(e, cause)

	// Outcomes and orders come from the coordinator, inputs from a program.
	switch {
	case isEncoded && c.Form.EndsCall():
		v.settleOutcome(c, cause)
	case isEncoded && c.Form.IsOrder():
		v.obey(c) // the key is barred, or a saga could not take the order
	case isEncoded && c.joins():
		v.failJoiner(c, nil, cause)
	case isEncoded && v.turn.Origin() == sheaf.SentSource:
		return v.settleSent(*c, cause)
	default:
		return v.settleInput(e, cause)
	}
	return Event{}, nil
}

// join tells the caller of the turn's event under which claim its answer comes, or with none that it is lost.
func (v *visit) join(claim receipt.Ticket) {
	v.host.Defer(string(claim))
	v.leave()
}

// settleSent follows the command of another entity, which waits unless its method has refused it.
func (v *visit) settleSent(c encoded, cause error) (Event, error) {
	c.from = v.senderOf(&c)
	isTakenBack := errors.Is(cause, sheaf.ErrMultiplied)
	switch isBusy := v.work.IsBusy(); {
	// The key is barred, the engine has taken the turn back, or the command passes and has panicked.
	case isBusy && (isFault(cause) || isTakenBack):
		v.warnOfVainAbort(c.name, c.from, cause)
		if cause = v.checkRoom(&c); cause == nil {
			v.enqueue(c)
			return Event{}, nil
		}
	case isBusy:
	case v.work.HasLine(c.from): // the key is barred, or the command would have waited already
		v.work.LineUp(v.waiting(c))
		return Event{}, nil
	case c.Delayed && isTakenBack:
		v.work.Defer(v.waiting(c))
		return Event{}, nil
	case isFault(cause):
		v.park(v.waiting(c), cause)
		return Event{}, nil
	}
	v.leave()
	return v.refused(c, cause)
}

// settleInput follows the command of a producer or a source, whose program learns of the rejection.
func (v *visit) settleInput(e Event, cause error) (Event, error) {
	if v.keepInput(e, cause) {
		if needsLaterRelease(cause) || v.work.IsBusy() { // a queued one has yet to have its real try
			return Event{}, nil
		}
		return e, extension.Parked{Err: cause} // so that a job does not end with success
	}
	v.leave()
	if v.turn.Asked() {
		cause = v.unread(e, cause)
	}
	fault, bug := errors.AsType[*panicked](cause)
	bug = bug && fault.IsBug()
	c, isEncoded := e.payload.(*encoded)
	if t, isTyped := e.payload.(typed); isTyped && (bug || !v.turn.Asked()) {
		x, err := encodeSafely(t)
		c, isEncoded = &x, err == nil
	}
	if !isEncoded || !c.Form.IsCommand() {
		return e, cause
	}
	if bug {
		v.tell(notice{Name: c.name, From: v.senderOf(c), Rejected: pending.ReasonOf(cause)})
	}
	return v.letter(*c, v.key), cause
}

// keepInput lets the command of a producer or a source wait for a fix or a later release. It
// reports false if the command is to be rejected.
func (v *visit) keepInput(e Event, cause error) bool {
	if v.turn.Asked() || !needsLaterRelease(cause) && !v.isUnheardFault(cause) {
		return false
	}
	c, err := v.storable(e)
	switch {
	case err != nil:
		return false
	case v.work.IsBusy(): // the key is barred, or the command passes and has panicked
		v.warnOfVainAbort(c.name, c.from, cause)
		v.enqueue(c)
	case v.work.HasLine(c.from): // the key is barred, or the command would have waited already
		v.work.LineUp(v.waiting(c))
	default:
		v.park(v.waiting(c), cause)
	}
	return true
}

// isUnheardFault reports whether a turn has failed for a fault of which no output or hook would hear.
func (v *visit) isUnheardFault(cause error) bool {
	return isFault(cause) && !v.host.Settings().TakesRejected
}

// unread returns the error for the caller of a command that was rejected in its first turn. If this release does not
// know the command, that is no answer to remember.
func (v *visit) unread(e Event, cause error) error {
	if !errors.Is(cause, ErrUnknownCommand) || isFault(cause) && !needsLaterRelease(cause) {
		return cause
	}

	// A newer member has sent it, so the deploy is not over, and a retry will do.
	c, isEncoded := e.payload.(*encoded)
	if isEncoded && c.Version > pending.StampOf(v.host.Settings().Version) {
		return fmt.Errorf("%w, until a newer version of the app has taken over: %w", ErrBusy, cause)
	}
	return extension.Unread{Err: cause}
}

// settleTask follows a wake-up that was rejected.
func (v *visit) settleTask(next task, cause error) (Event, error) {
	switch {
	case next.passes:
		return v.settlePasser(next.Item, cause)
	case next.IsHolder():
		return v.settleHolder(cause)
	case next.plan != nil:
		return v.settleSchedule(next.plan, cause)
	}
	return v.settleFirst(*next.Item, cause)
}

// settleFirst is settleTask for the first item of a free entity.
func (v *visit) settleFirst(p work.Item, cause error) (Event, error) {
	c, hasCaller := commandOf(&p, v.key), p.Wait().Claim != ""
	v.takeLeadOf(&p)
	v.rememberStuck(&p, cause)
	if c.joins() {
		v.failJoiner(&c, &p, cause)
		return Event{}, nil
	}
	if isFault(cause) && outlasts(&p, cause) || p.CallID() != "" {
		v.park(v.work.Take(p.Ref()), cause)
		return Event{}, nil
	}
	if v.isUnheardFault(cause) && !hasCaller {
		v.park(v.work.Take(p.Ref()), cause)
		if p.HasFault() {
			return Event{}, nil // its sender's program has heard of the first try
		}
		return v.letter(c, v.key), located(&c, extension.Parked{Err: cause})
	}

	v.work.End(p.Ref())
	v.hasEndedCommand = true
	v.cleanUpAfter(&p, cause)
	v.tellEnd(&p)
	if isFault(cause) && hasCaller {
		v.tell(notice{Name: c.name, From: c.from, Rejected: pending.ReasonOf(cause)})
	}
	if p.TimerNumber() != 0 {
		c.from = v.key
	}
	return v.refused(c, cause)
}

// outlasts reports whether a pending command is tried again after a fault. That of a producer or a source
// that was only queued or postponed fares as it would have at its arrival.
func outlasts(p *work.Item, fault error) bool {
	switch w := p.Wait(); {
	case !p.KeepsSender(), isEntity(w.Sender), w.Course.Parts > 0:
		return true
	case needsLaterRelease(fault):
		return w.Claim == "" // see keepInput
	}
	return p.IsPostponed() && isCostly(fault) // the condition of another command may have barred the key
}
