package entity

import (
	"errors"

	"github.com/sheaf-go/sheaf/internal/base/errkind"
	"github.com/sheaf-go/sheaf/internal/entities/items"
	"github.com/sheaf-go/sheaf/internal/entities/pending"
	"github.com/sheaf-go/sheaf/internal/entities/steps"
)

// This file begins a step of the holder once more: a call in doubt that stays, and a request that has lacked a word.
// Package steps has said so with the fault of a run; see settle.go and word.go there.

// repeatsStep follows a fault of the holder. If it can go on by such a step, repeatsStep begins that, ends the turn,
// and returns true.
func (v holding) repeatsStep(fault error) bool {
	if lack, is := errors.AsType[*steps.WordError](fault); is && lack.IsMended {
		v.forgiveHolder()
		v.items.End(v.items.IndexOfStep(lack.Index)) // it has had no effect, and the next run finds it new
		v.planHolder()
		return true
	}

	doubt, is := errors.AsType[*steps.DoubtError](fault)
	if !is {
		return false
	}
	i := v.items.IndexOfStep(doubt.Index)
	x := v.items.At(i).Step()
	if doubt.AsksAgain {
		v.askAgain(i, &x)
		return true
	}
	x.Flags |= pending.Unsettled // so that an operator's order finds it
	v.items.SetStep(i, &x)
	return false
}

// askAgain makes the call at an index again under its id, and ends the turn. It keeps its place among the steps,
// which orders the undoings.
func (v holding) askAgain(i int, x *steps.Step) {
	v.forgiveHolder()
	x.AskAgain(v.turn.Now().UnixMilli())
	x.Head.Cause = causeAfter(x.Head.Cause) // a late outcome of the earlier call must not end this one
	v.numberStep(x)
	v.items.SetStep(i, x)
	v.tellCall(*v.items.At(i), x, v.items.Len())
	v.host.Urge()
	v.planHolder()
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
