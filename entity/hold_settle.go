package entity

import (
	"errors"

	"github.com/sheaf-go/sheaf/internal/base/errkind"
	"github.com/sheaf-go/sheaf/internal/entities/items"
	"github.com/sheaf-go/sheaf/internal/entities/pending"
	"github.com/sheaf-go/sheaf/internal/entities/steps"
)

// This file begins a step of the holder once more: a call in doubt that stays, and a request that has lacked a word.
// Package steps decides about both; see settle.go and word.go there.

// repeatStep follows a run that has asked for that, and ends the turn.
func (v holding) repeatStep(r *steps.Repeat) {
	v.forgiveHolder()
	if i := v.items.IndexOfStep(r.Index); r.Anew {
		v.items.End(i)
	} else {
		v.askAgain(i)
	}
	v.planHolder()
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
		i := v.items.IndexOfStep(doubt.Index)
		x := v.items.At(i).Step()
		x.Flags |= pending.Unsettled
		v.items.SetStep(i, &x)
	}
}

// settle follows an operator's order to fail the holder. If that waits for a call in doubt, settle lets its method
// end without the outcome, ends the turn, and returns true. So its other steps are still taken back.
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
