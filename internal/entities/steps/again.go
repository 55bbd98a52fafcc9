package steps

import (
	"cmp"
	"encoding/binary"
	"errors"
	"math"
	"strings"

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

// Kept takes the text with which a command was refused, and returns the steps with which its next try
// begins.
//
// That try follows each outcome that the method had seen when it started its last step with an effect.
// So it takes the same way up to there, whatever these steps mean, and it is as if the rest had only
// been slow. Of that rest, refused steps and reads begin anew. A call is made again with its id, since
// it may be a read too.
//
// Nothing is kept if the method may have taken its effects back, if no step is left to try again, or if
// the method is safe to repeat as it is. A failed step is no sign of the first, since a fallback often
// follows it, perhaps after a compensation for that step. If the method does undo all, the next try only
// finishes that. Then no step is left to try again, and the try after it begins anew.
//
// Two things here are guesses, since the steps do not show them:
//
//   - That an effect is not safe to repeat. A step that sets a balance looks like one that adds to it.
//     If this is wrong, the command may wait with a warning until it gets the method RetriesAnew. The
//     opposite guess would credit twice, and nobody would notice. Nor would it help to run anew and match
//     equal steps: a changed balance or quote, an undoing and a fallback each make other steps.
//   - That a method has given up if its refusal quotes the failure after which it went on. A method that
//     undoes its work and ignores a refusal has the same steps as one that falls back and is then refused.
//     The first must begin anew, and the second must not. They differ only in the error that they return.
func (r *Run) Kept(refusal string) (kept []Step) {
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

	setbacks := r.setbacksBetween(firstEffect, lastEffect)
	wentOn := len(setbacks) > 0
	isQuoted := func(x *Step) bool { return strings.Contains(refusal, x.Head.Failure.Text) }
	gaveUp := has(setbacks, func(x *Step) bool { return isQuoted(x) && !x.hasTimedOut() })

	canDiffer := false
	for i, v := range r.visits {
		x := r.hold.Steps[i]
		followed := v.seenAt != 0 && v.seenAt < lastEffect || x.Sort == Value && v.startedAt < lastEffect
		wasAborted := x.isSetback() && x.Flags.Has(pending.Aborted) && v.seenAt >= firstEffect
		undoes := v.compensates && x.mayHaveEffect()
		if followed && (wasAborted || x.Sort == Skipped) || undoes && !wentOn {
			return nil
		}

		// A method that has undone all would get its first failure for ever, if it then reads, or
		// ignores a step that is always refused.
		readsAgain := x.Flags.Has(pending.OnlyRead) && !wentOn
		isObstacle := x.isSetback() && (!gaveUp || isQuoted(&x) || v.compensates || x.mayHaveEffect())
		if !followed && v.seenAt != 0 && (isObstacle || readsAgain) {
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

// setbacksBetween returns those that the method has seen between the starts of two steps.
func (r *Run) setbacksBetween(from, before int) (seen []Step) {
	for i, v := range r.visits {
		if x := &r.hold.Steps[i]; x.isSetback() && v.seenAt != 0 && from <= v.seenAt && v.seenAt < before {
			seen = append(seen, *x)
		}
	}
	return seen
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
