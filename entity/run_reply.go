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

// maxReply is the most bytes of an encoded reply, as for [sheaf.Answer].
const maxReply = 64 << 10

// waiter is who waits for the reply of a command in one of these ways.
type waiter struct {
	claim  string // of a caller
	sender string // or else the key of an entity, with the id of its step
	step   uint64
	parts  uint64        // of the command that have committed
	flags  pending.Flags // that the step has passed on

	reply []byte // encoded; nil unless the method has one
	lost  error  // why that cannot be sent, although the command counts
}

func (w *waiter) isStep() bool { return w != nil && w.step != 0 }

func (w *waiter) mustOnlyRead() bool { return w != nil && w.flags.Has(pending.MustOnlyRead) }

// waiterFor returns nil if nobody waits in that way.
func waiterFor(c *encoded) *waiter {
	if c.Step == 0 && c.Wait == "" {
		return nil
	}
	w := pending.ParseWait(c.Wait)
	if c.Step != 0 {
		return &waiter{sender: c.from, step: c.Step, parts: w.Course.Parts, flags: w.Flags}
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
