package checks

import (
	"go/ast"

	"github.com/sheaf-go/sheaf/internal/vet/parts"
	"github.com/sheaf-go/sheaf/internal/vet/source"
)

// checkUndo finds a write to an entity or a call with the word Stays, after whose success the method can still
// return an error. That rolls back the turn but not the step, so a refused transfer pays, and the bank keeps the
// money of a refused order.
func checkUndo(p *pass) {
	for _, f := range p.Functions {
		switch {
		case f.Command() == nil:
			// The caller of a helper may handle its error, so the report is left to the command.
			if late := p.lateErrorOf(f); f.Object != nil && late != (lateError{}) {
				p.ExportObjectFact(f.Object, &late)
			}
		case p.listing.Has(parts.Retried, source.TypeName(f.Command())):
			// Its saga tries again, and the steps are meant to stay for that.
		default:
			for step := range p.Calls(f.Body) {
				p.reportEffect(step, f)
			}
		}
	}
}

// reportEffect reports a step that stays in spite of a later error, with the remedies for its sort.
func (p *pass) reportEffect(step *ast.CallExpr, f *source.Function) {
	if ret := p.refusalAfterWrite(step, f); ret != nil {
		p.report(step, "the error at line %d refuses the command, but the effect of %s stays; "+
			"give the step .Undo(func() { … }) instead, or put it after all checks",
			p.Line(ret), p.effects.Stays(step))
	}
	if ret := p.refusalAfterCall(step, f); ret != nil {
		p.report(step, "the error at line %d refuses the command, but the effect of the call %s stays; "+
			"put the call after all checks, give it .Undo(func() { … }) instead, or .Undo(nil) if it only reads, "+
			"or record it in the state and return entity.Keep(err)", p.Line(ret), p.effects.StayingCall(step))
	}
}

// refusalAfterWrite returns a return of an error that leaves a write to an entity standing, or nil.
func (p *pass) refusalAfterWrite(step *ast.CallExpr, f *source.Function) *ast.ReturnStmt {
	if p.effects.Stays(step) == "" || p.Owner(step) != f || p.isCompensation(step, f) {
		return nil
	}
	for _, ret := range p.afterEffect(f, step, p.lateErrorOfCallee(step).AfterWrite).refusals {
		if p.canFail(ret, f) && !p.compensates(f, step, ret) {
			return ret
		}
	}
	return nil
}

// refusalAfterCall returns a return that can refuse the command while the effect of a call stands, or nil. No later
// step excuses a call: what a service does is not in the program, so a refund looks like an apology.
func (p *pass) refusalAfterCall(step *ast.CallExpr, f *source.Function) *ast.ReturnStmt {
	if p.effects.StayingCall(step) == "" || p.Owner(step) != f {
		return nil
	}
	after := p.afterEffect(f, step, p.lateErrorOfCallee(step).AfterCall)
	for _, ret := range after.refusals {
		// A call may have no undoing, as with a mail. Keep then commits the record of what the service has done.
		if p.canFail(ret, f) && !p.effects.IsKept(p.ErrorOf(ret, f)) {
			return ret
		}
	}
	for _, ret := range after.continuations {
		if p.refusesWithoutCleanup(p.Origin(ret.Results[len(ret.Results)-1])) {
			return ret
		}
	}
	return nil
}

// canFail reports whether the error of a return can happen. That of a sleep does only after an abort.
func (p *pass) canFail(ret *ast.ReturnStmt, f *source.Function) bool {
	isSleep := p.Is(p.Origin(p.ErrorOf(ret, f)), "entity.Turn.Sleep")
	return !isSleep || p.listing.Has(parts.Aborted, p.KindAt(ret))
}

// refusesWithoutCleanup reports whether the part that a call of Continue names can return an error that is not kept,
// and has an empty method Failed.
func (p *pass) refusesWithoutCleanup(next *ast.CallExpr) bool {
	part, method := p.Payload(next), "Apply"
	if p.Is(next, "entity.Continue") {
		method = "Answer"
	}
	return p.effects.Of(source.Method(part, "Failed")).IsEmpty && !p.effects.Of(source.Method(part, method)).Keeps
}

// lateError is the fact that a helper can return an error after the success of a step that stays. Its callers then
// cannot take its error for a sign that nothing was done.
type lateError struct{ AfterWrite, AfterCall bool }

// AFact marks the type for package analysis.
func (*lateError) AFact() {}

// lateErrorOf reads a function of this package. A command has reports of its own instead.
func (p *pass) lateErrorOf(f *source.Function) lateError {
	late, isKnown := p.lateErrors[f]
	if isKnown || f.Command() != nil || !f.ReturnsError() {
		return late
	}
	p.lateErrors[f] = late // this ends a recursion
	for step := range p.Calls(f.Body) {
		if !p.isSilenced(step) {
			late.AfterWrite = late.AfterWrite || p.refusalAfterWrite(step, f) != nil
			late.AfterCall = late.AfterCall || p.refusalAfterCall(step, f) != nil
		}
	}
	p.lateErrors[f] = late
	return late
}

// lateErrorOfCallee is lateErrorOf for what a call calls, in any package.
func (p *pass) lateErrorOfCallee(call *ast.CallExpr) (late lateError) {
	if f := p.FunctionOf(call.Fun); f != nil {
		return p.lateErrorOf(f)
	}
	callee := p.Callee(call)
	if f := p.Declared(callee); f != nil {
		return p.lateErrorOf(f) // it has type arguments
	}
	if callee != nil && callee.Pkg() != p.Pkg {
		p.ImportObjectFact(callee, &late)
	}
	return late
}
