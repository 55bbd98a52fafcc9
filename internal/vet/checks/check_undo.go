package checks

import (
	"go/ast"
	"go/token"
	"go/types"
	"slices"

	"github.com/sheaf-go/sheaf/internal/vet/parts"
	"github.com/sheaf-go/sheaf/internal/vet/source"
)

// checkUndo finds a write to an entity or a call with the word Stays, after whose success the method can still
// return an error. That rolls back the turn but not the step, so a refused transfer pays, and the bank keeps the
// money of a refused order.
func checkUndo(p *pass, f *source.Function) {
	if p.listing.Has(parts.Retried, source.TypeName(f.Command())) {
		return // its saga tries again, and the steps are meant to stay for that
	}
	for step := range p.Calls(f.Body) {
		if p.effects.AnyStays(step) == "" || p.Owner(step) != f || p.isCompensation(step, f) {
			continue
		}
		for _, ret := range p.afterSuccess(f, step, true).refusals {
			if p.leavesEffect(step, ret, f) {
				p.reportEffect(step, ret, f)
			}
		}
	}
}

// leavesEffect reports whether a return of an error can happen while the effect of an earlier step stands.
func (p *pass) leavesEffect(step *ast.CallExpr, ret *ast.ReturnStmt, f *source.Function) bool {
	if p.isVerdictOf(step, ret, f) || p.compensates(f, step, ret) {
		return false
	}
	// A sleep fails only after an abort.
	isSleep := p.Is(p.Origin(p.ErrorOf(ret, f)), "entity.Turn.Sleep")
	return !isSleep || p.listing.Has(parts.Aborted, p.KindAt(step))
}

// reportEffect reports a step that stays in spite of a later error, with the remedies for its sort.
func (p *pass) reportEffect(step *ast.CallExpr, ret *ast.ReturnStmt, f *source.Function) {
	if write := p.effects.Stays(step); write != "" {
		p.report(step, "the error at line %d refuses the command, but the effect of %s stays; "+
			"give the step .Undo(func() { … }) instead, or put it after all checks", p.Line(ret), write)
		return
	}
	// A call may have no undoing, as with a mail. Keep then commits the record of what the service has done.
	if p.isKept(p.ErrorOf(ret, f)) {
		return
	}
	p.report(step, "the error at line %d refuses the command, but the effect of the call %s stays; "+
		"put the call after all checks, give it .Undo(func() { … }) instead, or .Undo(nil) if it only reads, "+
		"or record it in the state and return entity.Keep(err)", p.Line(ret), p.effects.StayingCall(step))
}

// isKept reports whether an error comes from entity.Keep, or wraps one that does.
func (p *pass) isKept(err ast.Expr) bool {
	call := p.Origin(err)
	if call == nil {
		return false
	}
	return p.effects.Keeps(call) || slices.ContainsFunc(call.Args, func(arg ast.Expr) bool {
		return source.IsError(p.TypesInfo.TypeOf(arg)) && p.isKept(arg)
	})
}

// isVerdictOf reports whether a return depends on the step's own reply, such as a status "declined".
// That may say that nothing was done. If another condition alone leads to the same return, it does not.
func (p *pass) isVerdictOf(step *ast.CallExpr, ret *ast.ReturnStmt, f *source.Function) bool {
	reasons, leadingValue := p.reasonsFor(ret, f)
	assumed := success{pass: p, step: step}
	for _, reason := range reasons {
		value, isKnown := assumed.evaluate(reason)
		needsFailure := isKnown && value != leadingValue
		if !needsFailure && !p.readsVerdict(reason, step) {
			return false
		}
	}
	return len(reasons) > 0
}

// reasonsFor returns the conditions of which each alone leads to the innermost branch around a return, and the
// value with which they do so.
func (p *pass) reasonsFor(ret *ast.ReturnStmt, f *source.Function) (reasons []ast.Expr, leadingValue bool) {
	arm, conditions := p.Branch(ret, f)
	if choice, ok := p.Parent(p.Parent(arm)).(*ast.SwitchStmt); ok && choice.Tag != nil {
		return []ast.Expr{choice.Tag}, true
	}
	either := token.LOR
	if choice, ok := p.Parent(arm).(*ast.IfStmt); ok && choice.Else == arm {
		either = token.LAND // one false operand is enough for the else
	}
	for _, condition := range conditions {
		reasons = append(reasons, operandsOf(condition, either)...)
	}
	return reasons, either == token.LOR
}

// operandsOf splits a chain of one operator, such as a || b || c.
func operandsOf(e ast.Expr, operator token.Token) []ast.Expr {
	chain, ok := ast.Unparen(e).(*ast.BinaryExpr)
	if !ok || chain.Op != operator {
		return []ast.Expr{e}
	}
	return slices.Concat(operandsOf(chain.X, operator), operandsOf(chain.Y, operator))
}

// readsVerdict reports whether a condition reads a reply of a step that can say that nothing was done. A number,
// such as a price, cannot.
func (p *pass) readsVerdict(condition ast.Expr, step *ast.CallExpr) bool {
	for name := range source.Nodes[*ast.Ident](p.Package, condition) {
		reply, ok := p.TypesInfo.Uses[name].(*types.Var)
		if !ok || source.IsError(reply.Type()) || !p.isFromStep(name, step) {
			continue
		}
		// A declared type of numbers is more likely a list of constants.
		basic, isBasic := types.Unalias(reply.Type()).(*types.Basic)
		if !isBasic || basic.Info()&types.IsNumeric == 0 {
			return true
		}
	}
	return false
}
