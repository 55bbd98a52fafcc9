package entity

import (
	"github.com/sheaf-go/sheaf/internal/base/errkind"
	"github.com/sheaf-go/sheaf/internal/entities/history"
	"github.com/sheaf-go/sheaf/internal/entities/pending"
	"github.com/sheaf-go/sheaf/internal/entities/steps"
	"github.com/sheaf-go/sheaf/internal/entities/work"
	"github.com/sheaf-go/sheaf/internal/inside"
)

// This file carries out the orders of an operator and of the coordinator, each for one pending item.

// takeOrder carries out an order. If its outcome is an error, the turn is rejected, which leads to obey.
func (v *visit) takeOrder(order *encoded) outcome {
	var stuck *work.Item
	if len(v.list.bundles) > 0 && (order.Form == pending.Fail || order.Form == pending.Drop) {
		stuck = v.work.ByID(order.name)
	}
	if stuck == nil || !v.stuckInSaga(stuck) {
		v.obey(order)
		return outcome{}
	}

	// Outcomes and timers drive a saga. If one of them waits, the fault is in the step that it would begin.
	// To end the item would strand the saga, or turn a success into a failure. So the order runs the item, and
	// the saga fails that step. All of it happens in the order's turn, and no mark is stored.
	p := *stuck
	j, err := v.jobOfPending(&p)
	if err != nil {
		return failed(err)
	}
	j.order = failureIn(order)
	v.occasion.kind = history.Order
	v.occasion.failure = failureIn(order)
	o := v.attempt(j, stuck)
	if o.commits() {
		v.tellEnd(&p)
	}
	return o
}

// failureIn returns the error with which an order fails an item.
func failureIn(order *encoded) *errkind.Error {
	if order.Form == pending.Drop {
		return &errkind.Error{Text: "an operator has dropped it"}
	}
	return order.Failure
}

// obey carries out an order for what is pending under the id that the event names: to retry it now,
// to fail or drop it, or to abort a holder or accept its steps. It runs no code of the program, so it
// also works in an entity whose methods panic or block.
func (v *visit) obey(order *encoded) {
	if order.name == pending.ReviewName {
		v.reviewAfterDeploy()
		return
	}
	if order.Form == pending.Disconnect {
		v.disconnect(order.name)
		return
	}
	if order.Form == pending.RetriesDue {
		v.endPauses(int64(order.Number))
		return
	}
	if v.obeyForDraft(order) {
		return
	}
	p := v.work.ByID(order.name)
	if p == nil && (order.Form == pending.Fail || order.Form == pending.Drop) {
		p = v.extractFromBacklog(order.name)
	}
	if p == nil {
		v.leave() // the order is a repetition, or the item has ended by itself
		return
	}

	// The coordinator's report on the tries of a call also has the form Retry, so it is told apart
	// first.
	if order.Progress != "" {
		v.storeProgress(p, order.Progress)
		return
	}
	if order.Form == pending.Retry {
		v.hasten(p)
		return
	}

	if (order.Form == pending.Abort || order.Form == pending.Accept) && !p.IsHolder() {
		v.leave()
		return
	}
	if order.Form == pending.Accept {
		v.accept(order.Result)
		return
	}

	v.rememberFailure(p.Name(), occasion{kind: history.Order}, failureIn(order))

	// Dropping a presence runs its method Leave too, or it would keep its lock for ever.
	if p.IsPresence() {
		v.disconnect(string(p.Link()))
		return
	}
	if v.obeyInHold(p, order) {
		return
	}

	// A saga would end wrong, or never, without this item. So it stays, and a timer is only made
	// due.
	if v.indispensable(p) {
		if p.IsTimer() {
			v.work.Hasten(p.Ref())
		}
		return
	}

	v.tellEnd(p)

	// An item is simply removed if nobody is to hear of its end: the entity that made the call was
	// deleted, or it is dropped and no saga waits for it. A saga would wait without end, so for it
	// a drop becomes a failure.
	orphaned := p.Head().Ended // also an older stray, whose command has been a rejected event already
	dropped := !orphaned && order.Form == pending.Drop && !v.list.awaited(v.key, p)
	if orphaned || dropped {
		v.work.End(p.Ref())
		return
	}
	v.fail(p, failureIn(order))
}

// fail lets a pending item fail like a call whose function has given up,
// or a refused command. It only marks the item and makes it due. Done or Refused then runs in a
// later turn, since obey must run no code of the program.
func (v *visit) fail(p *work.Item, why *errkind.Error) {
	p.EditHead(func(h *pending.Head) {
		h.Costly = 0 // or it would sit out the long pause that follows a time-out
		switch {
		case p.CallID() != "":
			h.Form = pending.Failure
			h.Failure = why.WithDoubt() // an attempt may have had its effect
			h.Result = ""
		case h.Form == pending.Refusal:
			// A refusal has a failure already, so it is marked by a life that no entity has.
			h.Life = noLife
			h.Failure = &errkind.Error{Kinds: h.Failure.Kinds, Text: h.Failure.Text + "\n" + why.Text}
		default:
			h.Failure = why // jobOf returns this in place of running the command
		}
	})
	v.work.Fail(p.Ref())
}

// hasten makes a command that waits after a fault due at once. One that waits after an earlier
// command of its sender stays, since it must not overtake that. A schedule checks its next time.
func (v *visit) hasten(p *work.Item) {
	if p.IsHolder() && !p.HasFault() {
		v.planHolder() // its sleep may be over, although the app's time lags
		return
	}
	if v.work.IsHeld() && p.AwaitsRetry() && !p.IsHolder() && !p.IsSchedule() {
		v.remindUntried(p) // a new term would not hear of it before the end of the hold
	}
	if p.AwaitsRetry() || p.IsSchedule() {
		v.work.Hasten(p.Ref())
		v.work.HastenTimers()
		v.host.Continue(v.key) // an instance that closes has no later epoch for the try
	}
}

// obeyInHold carries out an order to fail or drop an item. It returns false if nothing
// waits for that item, and it is no part of a hold.
func (v *visit) obeyInHold(p *work.Item, order *encoded) bool {
	head, why := p.Head(), failureIn(order)
	switch {
	case order.Form == pending.Abort:
		v.abort(why)

	case p.IsHolder() && order.Form == pending.Drop && v.stopTransaction(pending.Dropped, why):
	case p.IsHolder() && v.stopTransaction(pending.Stopped, why):
	case p.IsVacancy():
		v.work.End(p.Ref())

	case p.IsHolder() && order.Form == pending.Fail && v.settleByOrder(why):

	// An operator may also interrupt a compensation by hand. A holder with a fault would never see
	// an interruption, and so is ended like one that is dropped.
	case p.IsHolder() && order.Form == pending.Fail && !p.HasFault():
		v.settleRunning()
		v.interrupt(why)
	case p.IsHolder():
		p.EditHead(func(h *pending.Head) { h.Failure, h.Costly = why, 0 })
		v.planHolder()

	// The coordinator has waited for the call's try, and would have sent its result instead.
	case p.IsStep() && p.IsOpenCall():
		v.tellEnd(p)
		settled := pending.Wait{Flags: pending.Settled}.Encode()
		v.endStep(p, &encoded{Head: pending.Head{Form: pending.Failure, Failure: why.WithDoubt(), Wait: settled}})
	case p.IsRequest():
		v.tellReceiver(p, pending.Head{Form: pending.Withdraw, Failure: why}, nil)
		v.leave()
	case p.IsStep():
		v.leave() // what has happened stays true, and a sleep ends with its holder's interruption

	case p.HasBegun():
		v.obeyForWaiter(p, order)
	case head.Step != 0, p.IsQueued() && (head.Reply != pending.NoReply || p.Wait().Claim != ""):
		v.turnAway(p, why)
	default:
		return false
	}
	return true
}

// obeyForWaiter carries out an order to fail or drop a command that has begun, and is no holder.
func (v *visit) obeyForWaiter(p *work.Item, order *encoded) {
	if order.Form == pending.Fail && !p.HasFault() {
		v.interruptWaiter(p, failureIn(order))
	} else {
		v.doom(p, failureIn(order))
	}
}

// accept carries out an operator's order for the holder. The order names what the
// operator has seen, so it has no effect if the offer has changed since.
func (v *visit) accept(fields string) {
	v.work.Holder().EditWait(func(w *pending.Wait) {
		if w.Offer != "" && w.Offer == fields {
			w.Accepted = fields
		}
	})
	v.hasten(v.work.Holder())
}

// settleByOrder follows an operator's order to fail the holder. If that waits for a call in doubt or for an undoing,
// it lets its method end without the outcome, and returns true. So its other steps are still taken back.
func (v *visit) settleByOrder(why *errkind.Error) bool {
	h := v.work.Held()
	stopped, settles := h.Settle(why)
	if !settles {
		return false
	}
	v.stopSteps(&h, stopped)
	v.forgiveHolder()
	v.planHolder()
	return true
}

// settleRunning precedes an operator's interruption. The calls that it stops are in doubt, and must not be made again.
func (v *visit) settleRunning() {
	h := v.work.Held()
	for i := range h.Steps {
		if x := &h.Steps[i]; x.Running && x.Sort == steps.Call {
			x.Flags |= pending.Settled
		}
	}
	v.work.SetHeld(&h)
}

// stuckInSaga reports whether an item drives a saga, and waits after a fault that is cheap to repeat.
func (v *visit) stuckInSaga(p *work.Item) bool {
	return p.HasFault() && p.Head().Costly == 0 && v.rulesDrivenBy(p) != nil
}

// rulesDrivenBy returns the rules of this entity if it is a saga that an item drives; otherwise nil.
func (v *visit) rulesDrivenBy(p *work.Item) inside.Rules {
	kind := kindIn(v.key)
	x := v.list.byName[partName{kind, p.Name()}]
	if x == nil || !x.bundled || p.To() != v.key || p.Head().Form == pending.Refusal || !v.stands() {
		return nil
	}
	rules := v.list.bundles[kind].Rules
	if p.CallID() == "" && !rules.Drives(p.Name()) {
		return nil
	}
	return rules
}

// indispensable reports whether a saga would end wrong, or never, if an item were failed or dropped.
func (v *visit) indispensable(p *work.Item) bool {
	rules := v.rulesDrivenBy(p)
	if rules == nil {
		return false
	}
	state := v.list.kindOf(v.state, kindIn(v.key))
	return p.CallID() == "" || !rules.Undoes(state, p.Name())
}
