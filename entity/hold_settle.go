package entity

import (
	"errors"

	"github.com/sheaf-go/sheaf/internal/base/errkind"
	"github.com/sheaf-go/sheaf/internal/entities/items"
	"github.com/sheaf-go/sheaf/internal/entities/pending"
	"github.com/sheaf-go/sheaf/internal/entities/steps"
)

// This file begins a step of the holder once more: a call in doubt that stays, a request that has lacked a word, and
// an undoing that has failed unheard. Package steps decides about them; see settle.go, word.go and undo.go there.

// repeatStep follows a run that has asked for that, and ends the turn.
func (v holding) repeatStep(r *steps.Repeat) {
	if r.Undoings != nil {
		v.repeatUndoings(r)
		return
	}
	v.forgiveHolder()
	if i := v.items.IndexOfStep(r.Index); r.Anew {
		v.items.End(i)
	} else {
		v.askAgain(i)
	}
	v.planHolder()
}

// repeatUndoings ends the turn. The holder first sits out a pause, as after a fault, since a service may refuse at
// once. Its run after that comes here again.
func (v holding) repeatUndoings(r *steps.Repeat) {
	if !v.holder().HasFault() {
		for _, step := range r.Undoings {
			v.unsettle(step)
		}
		v.parkHolder(insisted{r.Why})
		return
	}

	// The warning stays while the steps are tried, so the end of the holder must end it.
	v.items.RetryHolder()
	v.holder().EditWait(func(w *pending.Wait) { w.Flags |= pending.Warned })
	for _, step := range r.Undoings {
		if i := v.items.IndexOfStep(step); v.items.At(i).CallID() != "" {
			v.askAgain(i)
		} else {
			v.sendAgain(i)
		}
	}
	v.planHolder()
}

// sendAgain is askAgain for the request of an undoing.
func (v holding) sendAgain(i int) {
	x, head := v.items.At(i).Step(), v.holder().Head()
	x.SendAgain(v.turn.Now().UnixMilli())
	x.Head.Cause = causeAfter(x.Head.Cause) // the refused try may have voided its calls
	v.sendStep(&x, v.inherited(&x, &head, new(v.holder().Wait())))
	v.items.SetStep(i, &x)
	v.host.Urge()
}

// askAgain makes the call at an index again under its id. It keeps its place among the steps, which orders the
// undoings.
func (v holding) askAgain(i int) {
	x := v.items.At(i).Step()
	x.AskAgain(v.turn.Now().UnixMilli())
	x.Head.Cause = causeAfter(x.Head.Cause) // a late outcome of the earlier call must not end this one
	v.numberStep(&x)
	v.items.SetStep(i, &x)
	v.tellCall(*v.items.At(i), &x, v.items.Len())
	v.host.Urge()
}

// markUnsettled takes the fault of the holder. If that is a call in doubt, it lets an operator's order find the call.
func (v holding) markUnsettled(fault error) {
	if doubt, is := errors.AsType[*steps.DoubtError](fault); is {
		v.unsettle(doubt.Index)
	}
}

// unsettle marks one of the holder's steps as that which an operator's order settles.
func (v holding) unsettle(step int) {
	i := v.items.IndexOfStep(step)
	x := v.items.At(i).Step()
	x.Flags |= pending.Unsettled
	v.items.SetStep(i, &x)
}

// settle follows an operator's order to fail the holder. If that waits for a call in doubt or for an undoing, settle
// lets its method end without the outcome, ends the turn, and returns true. So its other steps are still taken back.
func (v holding) settle(why *errkind.Error) bool {
	h := items.HoldIn(v.items.All())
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
func (v holding) settleRunning() {
	h := items.HoldIn(v.items.All())
	for i := range h.Steps {
		if x := &h.Steps[i]; x.Running && x.Sort == steps.Call {
			x.Flags |= pending.Settled
		}
	}
	v.items.SetHold(&h)
}
