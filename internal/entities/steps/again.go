package steps

import (
	"cmp"
	"encoding/binary"
	"errors"
	"math"

	"github.com/sheaf-go/sheaf/internal/base/varint"
	"github.com/sheaf-go/sheaf/internal/entities/extension"
	"github.com/sheaf-go/sheaf/internal/entities/pending"
)

// A command without a caller is run again by Sheaf: one that has lost a cycle, and one that a saga cannot
// do without. This file says when that is safe, and what the next try must not do twice.

// mostYields ends a command that makes a cycle all by itself.
const mostYields = 32

// HadNoEffect reports whether the command can run anew after an ErrBusy.
func (r *Run) HadNoEffect() bool {
	return !has(r.hold.Steps, func(x *Step) bool {
		// A service may have had its effect, and then pass on the ErrBusy of some other request.
		wasBusy := x.Sort == Request && x.hasFailed() && errors.Is(x.Head.Failure, extension.ErrBusy)
		return x.isOutside() && !wasBusy && !x.Flags.Has(pending.OnlyRead)
	})
}

// MayYield reports whether such a command, in the entity with a key, could win its cycle next time.
func (r *Run) MayYield(key string) bool {
	asksItself := has(r.hold.Steps, func(x *Step) bool { return x.To == key })
	hasLost := has(r.hold.Steps, (*Step).hasFailed)
	return hasLost && !asksItself && r.hold.Interruption == nil && r.hold.Yields < mostYields
}

// mayHaveEffect reports whether a step that has ended may have changed something.
func (x *Step) mayHaveEffect() bool {
	if !x.isOutside() || x.Flags.Has(pending.OnlyRead) {
		return false
	}
	return x.Head.Form != pending.Failure || x.Flags.Has(pending.Counted)
}

// isUnsafeToRepeat is false for a call whose request names its id. That id may come from a remembered value.
func (x *Step) isUnsafeToRepeat() bool {
	namesID := x.Sort == Call && x.Head.ID != "" && !x.Flags.Has(pending.Inherited)
	return x.Sort == Value || x.mayHaveEffect() && !namesID
}

// IsSettled reports whether a try has ended without any effect, old or new. If its method has succeeded,
// another command has done the work meanwhile, and nothing that it commits rests on the earlier tries.
func (r *Run) IsSettled() bool {
	for i, v := range r.visits {
		x := &r.hold.Steps[i]
		if !x.Flags.Has(pending.Inherited) || v.startedAt > 0 && x.mayHaveEffect() {
			return false
		}
	}
	return len(r.left) > 0 && !r.suspended && !has(r.fresh, (*Step).takesTime)
}

// Kept follows the last run of a refused command, and returns the steps with which its next try begins.
//
// That try follows each outcome that the method had seen when it started its last step with an effect.
// So it takes the same way up to there, whatever these steps mean, and it is as if the rest had only
// been slow. Of that rest, refused steps and reads begin anew. A call is made again with its id, since
// it may be a read too.
//
// Nothing is kept if the method may have taken its effects back, if no step is left to try again, or if
// the method is safe to repeat as it is. A time-out is no sign of the first, since a fallback often follows
// it, perhaps after a compensation for the stopped step. If the method does undo all, the next try only
// finishes that. Then no step is left to try again, and the try after it begins anew.
func (r *Run) Kept() (kept []Step) {
	firstEffect, lastEffect := math.MaxInt, 0
	for i, v := range r.visits {
		if r.hold.Steps[i].mayHaveEffect() {
			firstEffect = min(firstEffect, v.startedAt)
			lastEffect = max(lastEffect, v.startedAt)
		}
	}
	if lastEffect == 0 || !has(r.hold.Steps, (*Step).isUnsafeToRepeat) {
		return nil
	}

	wentOnAfterTimeout := r.sawTimeoutBetween(firstEffect, lastEffect)
	canDiffer := false
	for i, v := range r.visits {
		x := r.hold.Steps[i]
		followed := v.seenAt != 0 && v.seenAt < lastEffect || x.Sort == Value && v.startedAt < lastEffect
		isReasonToUndo := followed && x.isSetback() && (v.seenAt >= firstEffect || x.Sort == Skipped)
		undoes := v.compensates && x.mayHaveEffect()
		if isReasonToUndo && !x.hasTimedOut() || undoes && !wentOnAfterTimeout {
			return nil
		}

		// A method that has undone all, and then reads, would get its time-out for ever.
		readsAgain := x.Flags.Has(pending.OnlyRead) && !wentOnAfterTimeout
		if !followed && v.seenAt != 0 && (x.isSetback() || readsAgain) {
			canDiffer = true
		}
		if !followed && !x.mayHaveEffect() {
			continue
		}
		if !followed && x.Sort == Call && !x.Flags.Has(pending.Lost) {
			x.reopen()
		}
		x.Flags &^= pending.Aborted
		x.Flags |= pending.Inherited
		kept = append(kept, x)
	}
	if !canDiffer {
		return nil
	}
	return kept
}

// sawTimeoutBetween reports whether the method has seen a time-out between the starts of two steps.
func (r *Run) sawTimeoutBetween(from, before int) bool {
	for i, v := range r.visits {
		if r.hold.Steps[i].hasTimedOut() && v.seenAt != 0 && from <= v.seenAt && v.seenAt < before {
			return true
		}
	}
	return false
}

// reopen lets a call that has ended be made again. No later failure takes back what it may have done.
func (x *Step) reopen() {
	x.Flags &^= pending.Counted
	if !x.hasFailed() {
		x.Flags |= pending.Counted
	}
	x.Running = true
	x.Cutoff = nil
	x.Head.ID = cmp.Or(x.Head.ID, x.Call)
	x.Head.Form = pending.Command
	x.Head.Failure = nil
	x.Call = ""
}

// Encode writes steps for pending.Wait.Kept. Each has its sort and the time of its start as varints,
// and then its receiver, name, call id, body and head, each after its length.
func Encode(all []Step) string {
	var data []byte
	for i := range all {
		x := &all[i]
		data = binary.AppendUvarint(data, uint64(x.Sort))
		data = binary.AppendUvarint(data, uint64(x.Since))
		for _, text := range [...]string{x.To, x.Name, x.Call, string(x.Body), string(x.EncodeHead())} {
			data = varint.AppendText(data, text)
		}
	}
	return string(data)
}

// Parse undoes [Encode].
func Parse(encoded string) (all []Step) {
	for r := varint.NewReader([]byte(encoded)); r.Len() > 0 && !r.Failed(); {
		x := Step{Sort: Sort(r.Uint()), Since: int64(r.Uint())}
		x.To = string(r.Text())
		x.Name = string(r.Text())
		x.Call = string(r.Text())
		x.Body = r.Text()
		x.ParseHead(r.Text())
		x.Running = !x.Head.Form.EndsCall()
		all = append(all, x)
	}
	return all
}
