package checks

import (
	"go/ast"
	"go/types"

	"github.com/sheaf-go/sheaf/internal/vet/parts"
	"github.com/sheaf-go/sheaf/internal/vet/source"
)

// checkUndo finds a write to an entity with the word Stays, after whose success the method can still
// return an error. That rolls back the turn but not the step, so a refused transfer pays.
func checkUndo(p *pass, f *source.Function) {
	if p.listing.Has(parts.Retried, source.TypeName(f.Command())) {
		return // its saga tries again, and the steps are meant to stay for that
	}
	for step := range p.Calls(f.Body) {
		name := p.effects.Stays(step)
		if name == "" || p.Owner(step) != f || p.isCompensation(step, f) {
			continue
		}
		for _, ret := range p.afterSuccess(f, step, true).refusals {
			if p.isVerdictOf(step, ret, f) || p.compensates(f, step, ret) {
				continue
			}
			// A sleep fails only after an abort.
			isSleep := p.Is(p.Origin(p.ErrorOf(ret, f)), "entity.Turn.Sleep")
			if isSleep && !p.listing.Has(parts.Aborted, p.KindAt(step)) {
				continue
			}
			p.report(step, "the error at line %d refuses the command, but the effect of %s stays; "+
				"give the step .Undo(func() { … }) instead, or put it after all checks", p.Line(ret), name)
		}
	}
}

// isVerdictOf reports whether a return depends on the step's own reply, such as a status "declined".
// That may say that nothing was done. A number, such as a price, does not.
func (p *pass) isVerdictOf(step *ast.CallExpr, ret *ast.ReturnStmt, f *source.Function) bool {
	arm, conditions := p.Branch(ret, f)
	if choice, ok := p.Parent(p.Parent(arm)).(*ast.SwitchStmt); ok && choice.Tag != nil {
		conditions = []ast.Expr{choice.Tag}
	}
	for _, condition := range conditions {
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
	}
	return false
}
