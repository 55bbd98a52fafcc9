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
	for step := range p.Calls(f.Body, "entity.CallStep") {
		if p.Owner(step) != f || !p.hasDeadline(step, f) {
			continue
		}
		name := p.effects.Stays(step)
		if name == "" || p.isCompensation(step, f) || p.handlesDoubt(step, f) {
			continue
		}
		p.report(step, "when Within or GiveUpAfter stops it, %s may have had its effect, and nothing takes that back; "+
			"add .Undo(func() { … }) that names the work by an id from entity.Remember, or .Undo(nil) if it only reads", name)
	}
}

// hasDeadline reports whether a call is given up at some time, by its step or by the limits of its type.
func (p *pass) hasDeadline(step *ast.CallExpr, f *source.Function) bool {
	hasWithin := p.HasCall(f.Body, func(call *ast.CallExpr) bool {
		return p.Is(call, "entity.Step.Within") && p.StartOf(call) == step
	})
	givesUp := p.listing.Has(parts.GivesUp, source.TypeName(p.Payload(step)))
	return hasWithin || givesUp && p.takesErrorForNothing(step, f)
}

// takesErrorForNothing reports whether a method is refused with the error of a step, or tries it again.
// One that commits may well have noted the doubt.
func (p *pass) takesErrorForNothing(step *ast.CallExpr, f *source.Function) bool {
	for ret := range source.Nodes[*ast.ReturnStmt](p.Package, f.Body) {
		if err := p.ErrorOf(ret, f); err != nil && p.isFromStep(err, step) {
			return true
		}
	}
	return f.Reaches(step, step) && !p.afterSuccess(f, step, false).isRepeated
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
