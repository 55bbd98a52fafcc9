package checks

import (
	"go/ast"
	"slices"

	"github.com/sheaf-go/sheaf/internal/vet/parts"
	"github.com/sheaf-go/sheaf/internal/vet/source"
)

// checkDoubt finds a call with an effect and a deadline, whose time-out is taken for "nothing has
// happened". A stopped call is in doubt: the order is refused, and the card may be charged.
func checkDoubt(p *pass, f *source.Function) {
	if f.IsCallback() || p.listing.Has(parts.Retried, source.TypeName(f.Command())) {
		return
	}
	for within := range p.Calls(f.Body, "entity.Step.Within") {
		step := p.StartOf(within)
		if !p.Is(step, "entity.CallStep") || p.Owner(step) != f {
			continue
		}
		name := p.effects.Stays(step)
		if name == "" || p.isCompensation(step, f) || p.handlesDoubt(step, f) {
			continue
		}
		p.report(step, "after its deadline %s may have had its effect, and nothing takes that back; "+
			"add .Undo(func() { … }) to the step, or .Undo(nil) if it only reads", name)
	}
}

// handlesDoubt reports whether a program deals with the doubt of a step by hand.
func (p *pass) handlesDoubt(step *ast.CallExpr, f *source.Function) bool {
	if p.UsesEntity(f.Body, "ErrInDoubt", "ErrGaveUp", "ErrTimeout") || p.compensates(f, step, nil) {
		return true
	}
	// A race is left to the check loser, and a loop that tries again to callid.
	isInRace := p.HasCall(f.Body, func(call *ast.CallExpr) bool {
		return p.Is(call, "entity.First") && p.isRival(step, call)
	})
	if isInRace || p.isRetryLoop(step, f) {
		return true
	}
	// The doubt travels with the error, so whoever gets that may handle it.
	return slices.ContainsFunc(p.Functions, func(other *source.Function) bool {
		return p.UsesEntity(other.Body, "ErrInDoubt")
	})
}
