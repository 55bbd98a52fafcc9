package entity

import (
	"fmt"

	"github.com/sheaf-go/sheaf/internal/base/errkind"
	"github.com/sheaf-go/sheaf/internal/entities/pending"
	"github.com/sheaf-go/sheaf/internal/entities/steps"
	"github.com/sheaf-go/sheaf/internal/partition/receipt"
)

// The reply of a command usually goes to the sender of the turn's event. This file has the two other
// ways: to a caller whose command was queued or has held the entity, and to the entity whose step the
// command is. Either is staged in the command's last turn, so no epoch has the one without the other.

// waiterFor returns nil if nobody waits in that way.
func waiterFor(c *encoded) *waiter {
	if c.Step == 0 && c.Wait == "" {
		return nil
	}
	w := pending.ParseWait(c.Wait)
	if c.Step != 0 {
		step := &waiter{sender: c.from, step: c.Step, parts: w.Course.Parts, flags: w.Flags}
		if w.Flags.Has(pending.Joins) {
			step.transaction = new(pending.ParseTransaction(w.Transaction))
		}
		return step
	}
	if w.Claim != "" {
		return &waiter{claim: w.Claim}
	}
	return nil
}

// stageReply follows a method that has succeeded, and has changed the state or not.
func (t *Turn) stageReply(changed bool) {
	w := t.waiter
	if w.claim != "" {
		if w.lost != nil {
			w.reply = receipt.Unreadable(w.lost)
		}
		t.host.Conclude(w.claim, w.reply, nil)
		return
	}

	end := w.stepEnd(nil)
	hasEffect := changed || t.role == laterRun && !t.steps.OnlyRead() || w.parts > 0 || t.hasOtherEffects()
	switch {
	case w.lost != nil:
		end.Failure = steps.TooLarge(fmt.Errorf("the step has succeeded, but its result is %w", w.lost))
		end.Wait = pending.Wait{Flags: pending.Counted}.Encode()
	case !hasEffect:
		end.Wait = pending.Wait{Flags: pending.OnlyRead}.Encode()
	}
	t.sends = append(t.sends, outgoing{w.sender, end})
	t.host.Urge()
}

// hasOtherEffects reports whether a method has done anything but change its state and start steps.
func (t *Turn) hasOtherEffects() bool {
	staged := len(t.sends) + len(t.added) + len(t.cancelled) + len(t.stopped)
	return staged > 0 || t.emitted > 0 || t.deleted || t.abortion != nil
}

func (w *waiter) stepEnd(refusal *errkind.Error) encoded {
	head := pending.Head{Form: pending.StepEnd, Step: w.step, Failure: refusal}
	return encoded{Head: head, name: pending.RunningStep, body: w.reply}
}
