package checks

import (
	"go/ast"
	"go/types"

	"github.com/sheaf-go/sheaf/internal/vet/source"
)

// checkTimer finds a timer for another entity that is cancelled only after a Wait. Unlike the entity's
// own timers, it leaves on time during the hold: the seat is freed while its payment succeeds.
func checkTimer(p *pass, f *source.Function) {
	if command := f.Command(); command != nil && source.Method(command, "Atomic") != nil {
		return // no timer leaves during a transaction
	}
	for cancel := range p.Calls(f.Body, "entity.Turn.Cancel") {
		field := p.Field(source.Arg(cancel, 0))
		if field != nil && p.followsWait(cancel, f) && p.holdsTimerForAnother(field) {
			p.report(cancel, "this timer is for another entity, and so may leave during the Wait above; "+
				"call t.Cancel before the first Wait, since an error rolls that back")
		}
	}
}

// holdsTimerForAnother reports whether the package stores a timer for another kind or id in a field.
func (p *pass) holdsTimerForAnother(field types.Object) bool {
	for _, timer := range p.AllCalls {
		// In a helper, the kind of the sender is not known.
		if !p.Is(timer, "entity.SendAfter") || p.KindAt(timer) == "" {
			continue
		}
		for _, a := range source.AssignmentsOf(p.Parent(timer)) {
			if a.Value == ast.Expr(timer) && p.Field(a.Target) == field && !p.IsToItself(timer, source.Arg(timer, 2)) {
				return true
			}
		}
	}
	return false
}
