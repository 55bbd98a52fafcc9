package entity

import (
	"errors"
	"fmt"
	"strings"

	"github.com/sheaf-go/sheaf/internal/base/errkind"
	"github.com/sheaf-go/sheaf/internal/entities/extension"
	"github.com/sheaf-go/sheaf/internal/entities/pending"
	"github.com/sheaf-go/sheaf/internal/entities/steps"
	"github.com/sheaf-go/sheaf/internal/entities/work"
)

// This file tells of a command that has ended without success: its caller, its sender, or else the operator.

// refused sends the refusal of a command back to its sender. If nobody takes it there, it returns the
// command as a rejected event.
func (v *visit) refused(c encoded, why error) (Event, error) {
	switch course := pending.CourseOf(c.Wait); {
	case course.Is(pending.Cleans):
		return Event{}, nil // an operator has dropped the clean-up, and the part has had its outcome
	case course.Parts > 0 && errors.Is(why, ErrBusy):
		why = errkind.MarkFault(pastBusy{why}) // a retry would repeat the earlier parts
	}
	why = inDoubtIf(v.leavesPartsBehind(c.name, pending.CourseOf(c.Wait)), why)

	// A caller or a command waits for it. No method looks at the end of a step without a Wait.
	if w := waiterFor(&c); w != nil {
		v.refuseTo(w, why)
		if !steps.IsUnawaited(w.step) {
			return Event{}, nil
		}
	}

	// A saga waits for it.
	if c.Reply != pending.NoReply {
		v.replyToSaga(&c, pending.Portable(why, v.host.Settings().Errors))
		return Event{}, nil
	}

	// The sender has a method Refused for it.
	if c.Life != 0 && c.Form != pending.Refusal {
		c = asSent(c)
		back := c
		back.Head = pending.Head{
			Form: pending.Refusal, Opaque: c.Opaque, Life: c.Life, Cause: c.Cause,
			Version: c.Version, Changed: c.Changed, Trace: c.Trace,
		}
		back.Failure = pending.Portable(why, v.host.Settings().Errors)
		back.from = v.key
		v.send(c.from, &back)
		return Event{}, nil
	}

	// Nobody takes it, or the refusal itself has failed: report the command as it was first sent.
	receiver := v.key
	if c.Form == pending.Refusal {
		why = errors.Join(c.Failure, why)
		receiver, c.from = c.from, v.key // the command went the other way
		c.Form = pending.Command
	}
	if x := v.list.byName[partName{kindIn(receiver), c.name}]; x != nil && isEntity(c.from) {
		if x.of.twoWays {
			c.Form = pending.Apply
		}
		if x.refused != nil && !x.refused.reaches(c.from) {
			const text = "%w (its method Refused has not run, since that takes a sender of the kind %s, and not %s)"
			why = fmt.Errorf(text, why, x.refused.sender.Name(), kindIn(c.from))
		}
	}
	v.list.notify(v.turn, notice{Key: receiver, Name: c.name, From: c.from, Rejected: pending.ReasonOf(why)})
	return v.letter(c, receiver), located(&c, why)
}

// replyToSaga gives a saga the outcome of its command, outside a turn of that. The refusal is nil after a success.
func (v *visit) replyToSaga(c *encoded, refusal *errkind.Error) {
	reply := outcomeOf(refusal, c.Life)
	reply.from = v.key
	reply.Cause = c.Cause
	reply.Trace = c.Trace
	if refusal == nil {
		reply.Cause = causeBeside(c.Cause)
	}
	v.send(c.from, &reply)
}

// located adds to the rejection of a stored command where its event was, if a producer or a source has sent that.
func located(c *encoded, why error) error {
	w := pending.ParseWait(c.Wait)
	if w.Position == 0 {
		return why
	}
	origin := strings.TrimPrefix(c.from, senderOf(""))
	return &extension.Located{Err: why, Origin: origin, Generation: w.Generation, Position: w.Position}
}

// letter returns a rejected command in a form in which it can be given again, also to a later version.
func (v *visit) letter(c encoded, receiver string) Event {
	v.list.stamp(&c, receiver, pending.StampOf(v.host.Settings().Version))
	return c.bare(receiver)
}

// refuseTo gives a waiter the refusal of its command.
func (v *visit) refuseTo(w *waiter, why error) {
	if w.claim != "" {
		v.host.Conclude(w.claim, nil, why)
		return
	}
	var flags pending.Flags
	if errors.As(why, new(steps.WriteError)) {
		flags = pending.LacksWord
	} else if errors.As(why, new(leftEffect)) {
		flags = pending.Stayed
	}
	v.endStepOf(w, pending.Portable(why, v.host.Settings().Errors), pending.Wait{Flags: flags})
}

// endStepOf tells an entity that its step has ended, outside a commit of the step's method, and what else it
// is to know.
func (v *visit) endStepOf(w *waiter, refusal *errkind.Error, told pending.Wait) {
	end := w.stepEnd(refusal)
	if told != (pending.Wait{}) {
		end.Wait = told.Encode()
	}
	end.from = v.key
	v.send(w.sender, &end)
	v.host.Urge()
}

// turnAway refuses a pending command that has not run, and whose sender waits.
func (v *visit) turnAway(stored *work.Item, why error) {
	p := *stored
	v.work.TurnAway(p.Ref())
	v.tellEnd(&p)
	_, _ = v.refused(commandOf(&p, v.key), why) // the sender gets it, so nothing is left to report
}
