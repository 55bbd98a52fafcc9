package entity

import (
	"cmp"

	"github.com/sheaf-go/sheaf/internal/base/errkind"
	"github.com/sheaf-go/sheaf/internal/entities/pending"
	"github.com/sheaf-go/sheaf/internal/entities/steps"
	"github.com/sheaf-go/sheaf/internal/entities/waiters"
	"github.com/sheaf-go/sheaf/internal/entities/work"
)

// This file ends a hold early, after [Turn.Abort] or its sender's withdrawal, or by an operator's order.
// It also stops single steps, for [Step.Within] and [First].

// canBeInterrupted reports whether the holder can run, and may be interrupted.
func (v *visit) canBeInterrupted() bool {
	h := v.work.Held()
	return !v.work.Holder().HasFault() && h.CanBeInterrupted()
}

// interrupt lets the steps of the holder fail.
func (v *visit) interrupt(why *errkind.Error) {
	h := v.work.Held()
	if h.Flags.Has(pending.Aborted) {
		v.planHolder()
		return
	}
	h.Interrupt(why)
	v.stopForward(&h)
}

// abort marks the holder. Its wake-up then calls stopAborted.
func (v *visit) abort(why *errkind.Error) {
	if v.stopTransaction(pending.Stopped, why) {
		return
	}
	v.work.Holder().EditWait(func(w *pending.Wait) {
		if w.Flags.Has(pending.Returned) {
			waiters.Miss(&w.Course, why, true)
		}
		steps.Abort(w, why)
	})
	v.planHolder()
}

// stopTransaction ends a holder that is in one, whatever its method would do, unless it has committed. It returns false
// for any other holder.
func (v *visit) stopTransaction(reason pending.Retreat, why *errkind.Error) bool {
	w := v.work.Holder().Wait()
	if w.Transaction != "" {
		v.retreat(reason, why)
	}
	return w.Transaction != "" || w.Flags.Has(pending.Committed)
}

// stopAborted stops the steps of a holder that was aborted.
func (v *visit) stopAborted() {
	v.stopForward(new(v.work.Held()))
}

// stopForward stops the running steps that are no compensations.
func (v *visit) stopForward(h *steps.Hold) {
	v.stopSteps(h, h.Stop(v.turn.Now().UnixMilli()))
	v.planHolder()
}

// stopLosers follows the end of a step in a race.
func (v *visit) stopLosers() {
	h := v.work.Held()
	v.stopSteps(&h, h.StopLosers())
}

// stopOverdue stops the steps whose deadlines have passed. It takes the holder's next deadline or 0, and
// returns the one that is next afterwards.
func (v *visit) stopOverdue(next int64) int64 {
	if now := v.turn.Now().UnixMilli(); next != 0 && next <= now {
		h := v.work.Held()
		v.stopSteps(&h, h.StopOverdue(now))
		next = h.StopAt
	}
	return next
}

// stopSteps stores a hold, and asks its steps at some indexes to end. It is the one way to stop a step:
// to the coordinator, a deadline or a race is an abort.
func (v *visit) stopSteps(h *steps.Hold, stopped []int) {
	v.work.SetHeld(h)
	for _, i := range stopped {
		stored, cutoff := v.work.Step(i), h.Steps[i].Cutoff
		if stored.IsOpenCall() {
			v.markStopped([]string{stored.CallID()}, cutoff != nil || h.Flags.Has(pending.Aborted))
		} else {
			v.tellReceiver(stored, pending.Head{Form: pending.Withdraw, Failure: cmp.Or(cutoff, h.Interruption)}, nil)
		}
	}
	v.host.Urge()
}

// withdraw follows the interruption or the abort of the sender of a pending command.
func (v *visit) withdraw(p *work.Item, h *pending.Head) {
	switch {
	case !p.IsHolder() && p.Course().Parts > 0:
		v.interruptWaiter(p, h.Failure)
	case !p.IsHolder():
		v.turnAway(p, h.Failure)
	case v.stopTransaction(pending.Stopped, h.Failure):
	case v.canBeInterrupted():
		v.interrupt(h.Failure)
	case p.Course().Is(pending.Fresh): // it is stuck before any step, so it compensates nothing
		v.interrupt(h.Failure)
	default:
		p.EditWait(func(w *pending.Wait) { waiters.Miss(&w.Course, h.Failure, false) })
	}
}

func (v *visit) tellReceiver(step *work.Item, h pending.Head, body []byte) {
	h.Step = step.Head().Step
	v.send(step.To(), &encoded{Head: h, name: step.Name(), body: body, from: v.key})
	v.host.Urge()
}

// takeAboutStep takes a message about a step from the entity at its other end. The rejection is nil
// unless the engine has rejected the turn. It then runs no code of the program, and so also works in a barred key.
func (v *visit) takeAboutStep(c *encoded, rejection error) {
	if c.Form == pending.StepEnd {
		v.takeStepEnd(c)
		return
	}
	if w := pending.ParseWait(c.Wait); w.Transaction != "" {
		v.takeAboutTransaction(c, &w, rejection)
		return
	}
	if c.Form == pending.Probe && c.Step == 0 {
		v.letTimersLeave()
		return
	}
	var p *work.Item
	if c.Form == pending.Withdraw && c.Reply != pending.NoReply {
		p = v.work.OfSaga(c.from, c.Life) // a cancelled saga withdraws its one command like a step
	} else {
		p = v.work.ByStep(c.Step, c.name)
	}
	switch {
	case p == nil:
		v.leave() // the command has ended, and its sender is about to hear so
	case c.Form == pending.Withdraw:
		v.withdraw(p, &c.Head)
	case c.Form == pending.Stall:
		v.takeStall(p)
	default:
		v.takeProbe(p, c)
	}
}
