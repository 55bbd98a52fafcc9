package checks

import (
	"go/ast"
	"go/token"

	"github.com/sheaf-go/sheaf/internal/vet/source"
)

// Programs may take writes back by hand, without Step.Undo. This file recognises the usual forms. It
// does not ask whether a compensation is the right one: only a test can tell that.

// isCompensation reports whether a call starts a step that looks like a compensation by hand.
func (p *pass) isCompensation(call *ast.CallExpr, f *source.Function) bool {
	if !p.effects.Starts(call) || p.Is(call, "entity.Turn.Sleep") || p.effects.IsInUndo(call) {
		return false
	}
	for outer := range p.Around(call, f) {
		if _, isDeferred := outer.(*ast.DeferStmt); isDeferred {
			return true
		}
	}
	// It stands in a branch that refuses the command, or nobody looks at its outcome after a Wait.
	for arm, _ := p.Branch(call, f); arm != nil; arm, _ = p.Branch(p.Parent(arm), f) {
		if p.refusalOf(arm, f) != nil {
			return true
		}
	}
	_, isIgnored := p.Parent(p.ChainEnd(call)).(*ast.ExprStmt)
	return isIgnored && p.followsWait(call, f) || p.followsError(call, f)
}

// followsWait reports whether a node can run after a wait of its function.
func (p *pass) followsWait(n ast.Node, f *source.Function) bool {
	return p.HasCall(f.Body, func(call *ast.CallExpr) bool {
		return p.effects.Waits(call) && call.End() < n.Pos() && f.Reaches(call, n)
	})
}

// followsError reports whether the innermost branch around a node tests an error.
func (p *pass) followsError(n ast.Node, f *source.Function) bool {
	_, conditions := p.Branch(n, f)
	for _, condition := range conditions {
		if comparison, ok := condition.(*ast.BinaryExpr); ok && comparison.Op == token.EQL && p.IsNil(comparison.Y) {
			continue // this is the branch of the success
		}
		for name := range source.Nodes[*ast.Ident](p.Package, condition) {
			if source.IsError(p.TypesInfo.TypeOf(name)) {
				return true
			}
		}
	}
	return false
}

// compensates reports whether a function may take a step back by hand before it reaches a node.
func (p *pass) compensates(f *source.Function, step *ast.CallExpr, before ast.Node) bool {
	return p.HasCall(f.Body, func(other *ast.CallExpr) bool {
		if other == step || !p.isCompensation(other, f) {
			return false
		}
		// A literal may be written above the step, and run after it.
		mayFollow := p.Owner(other) != f || f.Reaches(step, other)
		return mayFollow && f.Reaches(other, before)
	}) || p.callsStoredCompensation(f, step)
}

// callsStoredCompensation reports whether a function keeps steps in literals that it stores, as in a
// list of undoings. When these run cannot be seen.
func (p *pass) callsStoredCompensation(f *source.Function, step *ast.CallExpr) bool {
	return p.HasCall(f.Body, func(other *ast.CallExpr) bool {
		owner := p.Owner(other)
		if owner == f || !p.effects.Starts(other) || !f.Reaches(step, other) {
			return false
		}
		return p.IsBuiltin(p.Parent(owner.Node), "append")
	})
}

// refusalOf returns the last statement of a branch, if that surely returns an error.
func (p *pass) refusalOf(arm ast.Node, f *source.Function) *ast.ReturnStmt {
	var statements []ast.Stmt
	switch arm := arm.(type) {
	case *ast.BlockStmt:
		statements = arm.List
	case *ast.CaseClause:
		statements = arm.Body
	}
	if len(statements) == 0 {
		return nil
	}
	ret, ok := statements[len(statements)-1].(*ast.ReturnStmt)
	if !ok || !p.isSurelyError(p.ErrorOf(ret, f), arm) {
		return nil
	}
	return ret
}

// isSurelyError reports whether an error at the end of a branch cannot be nil.
func (p *pass) isSurelyError(err ast.Expr, arm ast.Node) bool {
	if p.Is(err, "errors.Join") {
		return p.isSurelyError(source.Arg(err.(*ast.CallExpr), 0), arm)
	}
	variable := p.Object(err)
	if source.IsGlobal(variable) || p.Is(err, "errors.New", "fmt.Errorf") {
		return true
	}

	// The branch is "if err != nil", and does not assign to err.
	branch, ok := p.Parent(arm).(*ast.IfStmt)
	if !ok || branch.Body != arm || variable == nil {
		return false
	}
	test, ok := branch.Cond.(*ast.BinaryExpr)
	if !ok || test.Op != token.NEQ || p.Object(test.X) != variable || !p.IsNil(test.Y) {
		return false
	}
	last := p.LastAssignment(err)
	return last.At == nil || !source.Within(last.At, arm)
}
