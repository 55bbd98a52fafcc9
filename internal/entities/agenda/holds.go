package agenda

import (
	"fmt"

	"github.com/sheaf-go/sheaf/internal/entities/pending"
)

// This file tells an operator what an order does to a hold. It follows obeyInHold of package entity.

// CheckOrder refuses an item on which no order has an effect. The holder is that of its entity, or nil.
func CheckOrder(x, holder *pending.Item) error {
	if err := CheckTransaction(x); err != nil {
		return err
	}
	if x.From != pending.EndedStep || holder == nil {
		return nil
	}
	what := "a step that has ended"
	switch {
	case x.IsSleep():
		what = pending.SleepName
	case x.IsValue():
		what = "a remembered value"
	}
	return fmt.Errorf("item %s of entity %q is %s, which no order changes: "+
		"fail or drop its command %q instead, which has the id %s", x.ID(), x.Key, what, holder.Type(), holder.ID())
}

// EffectOfAbort says in sentences what follows if an operator aborts a holder.
func EffectOfAbort(holder *pending.Item) string {
	if effect := effectInTransaction(holder); effect != "" {
		return effect
	}
	return "Its running steps fail, unless they have had their effect, and so do all later ones. " +
		"Only the steps of an Undo, and the last ones without a Wait, are spared: " +
		"you must do any other compensation by hand."
}

// EffectOfSettling replaces [EffectInHold] if an operator fails a holder with a step that [IsUnsettled].
const EffectOfSettling = "It waits no longer for its call in doubt, which nothing takes back: " +
	"first ask the other service whether that has had its effect. " +
	"Its other steps are still taken back, and the command fails in doubt."

// IsUnsettled reports whether an item is a call in doubt for whose outcome its holder waits. It follows Settle of
// package steps.
func IsUnsettled(x *pending.Item) bool {
	flags := x.Wait().Flags
	hasSucceeded := x.From == pending.EndedStep && x.Head.Failure == nil
	return pending.IsStep(x.From) && flags.Has(pending.Unsettled) && !flags.Has(pending.Settled) && !hasSucceeded
}

// EffectOnPresence says what follows from an order to fail or drop a presence.
const EffectOnPresence = "Its connection ends, and its method Leave runs. Its user can join anew."

// EffectInHold says in sentences what follows if an operator fails or drops an item. It is empty for
// one that is no part of a hold, and for which no step waits.
func EffectInHold(x *pending.Item, drop bool) string {
	if effect := effectInTransaction(x); effect != "" {
		return effect
	}
	switch hasBegun := x.Wait().Course.HasBegun(); {
	case x.From == pending.Holder && !drop && x.Fault == "":
		return "Its running steps fail, unless they have had their effect, and a sleep ends. " +
			"If none fails, the next ones do. The steps of an Undo are spared. " +
			"Its method gets the error, and may compensate."
	case x.Wait().Course.Is(pending.Cleans):
		return "Its method Failed does not run again, so you must clean up by hand after the earlier parts."
	case x.From == pending.Holder:
		return "The command is refused, and becomes a rejected event if no sender takes that. " +
			"Its method does not run again, so no step is undone. " +
			"Its running requests go on, and so does a pending call, whose method Done gets the outcome."
	case x.From == pending.RunningStep && x.Call != "":
		return "The command that waits for the call gets an error, unless a running attempt succeeds. " +
			"An attempt may have had an effect."
	case x.From == pending.RunningStep:
		return "The request is withdrawn: its receiver refuses it if it has not run, and interrupts it " +
			"if it waits for steps and is not compensating. The step reports what has happened."
	case hasBegun && !drop && x.Fault == "":
		return "Once the entity is free, its Until returns the error, or if it is ready by then, its next steps do. " +
			"If a later part fails for that, its method Failed runs."
	case hasBegun:
		return "Once the entity is free, the command is refused without running, and becomes a rejected event " +
			"if no sender takes that. What its earlier parts have committed stays, and its method Failed then runs."
	case isAwaited(x):
		return "The command is refused without running, and its sender gets an error at once."
	case x.From != pending.InQueue:
		return ""
	case drop:
		return "It leaves the queue, and no method runs."
	}
	return "It does not run, and is rejected once the entity is free."
}

// isAwaited reports whether a step, a caller or a saga waits for a command that is no holder.
func isAwaited(x *pending.Item) bool {
	if x.From == pending.InQueue && (x.Head.Reply != pending.NoReply || x.Wait().Claim != "") {
		return true
	}
	return x.Head.Step != 0 && !pending.IsStep(x.From)
}
