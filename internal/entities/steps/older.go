package steps

import (
	"fmt"

	"github.com/sheaf-go/sheaf/internal/entities/pending"
)

// This file reads what earlier releases of Sheaf have stored.

// lacksMarks reports whether it is unknown how far the earlier runs have come. Release v0.6.0 marked no step
// as awaited. The frontier must be set.
func (r *Run) lacksMarks() bool {
	return r.frontier == none && !r.hold.Flags.Has(pending.Returned) && has(r.hold.Steps, (*Step).takesTime)
}

// majorRankOf returns the rank of a request without its third bit, which release v0.6.0 left to chance.
func majorRankOf(id uint64) rank { return rank(id>>rankShift) &^ 1 }

// AcceptsUnknownCalls is the value of pending.Wait.Accepted with which an operator lets such calls begin.
const AcceptsUnknownCalls = "calls"

// UnknownCallError is the fault of a saga's retry that release v0.8.0 or an earlier one has left without steps; see
// [pending.UnknownCalls]. A call that stays would get a new id, although a try may have made it under its CallID.
type UnknownCallError struct{ name string }

func (e UnknownCallError) Error() string {
	const text = "a try before the upgrade of Sheaf may have made %s under another id: ask its service; " +
		"if the call is still needed, run sheaf accept-pending, and otherwise sheaf fail-pending"
	return fmt.Sprintf(text, e.name)
}

// mayRepeatUnknownCall reports whether a new step is such a call.
func (r *Run) mayRepeatUnknownCall(x *Step) bool {
	flags := r.hold.Flags
	if x.Sort != Call || !x.isForward() || !flags.Has(pending.UnknownCalls) || r.hold.Accepted != "" {
		return false
	}
	return x.saysItWrites() && (x.word != undone || flags.Has(pending.UnknownVoids))
}
