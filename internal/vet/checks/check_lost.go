package checks

import (
	"go/ast"
	"go/token"
	"go/types"

	"github.com/sheaf-go/sheaf/internal/vet/source"
)

// checkLost finds a send, a call or a change in a branch that always ends with an error. The error
// rolls the turn back, so a compensation is never sent, and a status "failed" is never stored.
func checkLost(p *pass, f *source.Function) {
	changes := p.effects.Changes(f)
	for _, change := range changes {
		// In an Undo, Sheaf turns a Send into a step. When other literals run is not known.
		if p.Owner(change) != f || p.isRollbackByHand(change, changes) {
			continue
		}
		ret := p.certainRefusal(change, f)
		switch {
		case ret == nil:
		case p.Is(change, "entity.Send", "entity.Call"):
			p.report(change, "the error at line %d rolls this back, so it never leaves; "+
				"return entity.Keep(err), or give the earlier step an Undo", p.Line(ret))
		default:
			p.report(change, "the error at line %d rolls this change back; "+
				"to keep it, return entity.Keep(err)", p.Line(ret))
		}
	}
}

// certainRefusal returns the return of an error to which every path from a node in a branch leads.
func (p *pass) certainRefusal(n ast.Node, f *source.Function) *ast.ReturnStmt {
	for outer := range p.Around(n, f) {
		ret := p.refusalOf(outer, f)
		if ret == nil || outer == f.Body {
			continue
		}
		for statement := range source.Nodes[ast.Stmt](p.Package, outer) {
			switch statement.(type) {
			case *ast.ReturnStmt, *ast.BranchStmt:
				if statement != ret && statement.End() > n.Pos() {
					return nil
				}
			}
		}
		return ret
	}
	return nil
}

// isRollbackByHand reports whether a change counts back what an earlier one has counted. That is
// needless, but does no harm.
func (p *pass) isRollbackByHand(change ast.Node, changes []ast.Node) bool {
	targets := source.Targets(change)
	if assignment, ok := change.(*ast.AssignStmt); ok && assignment.Tok == token.ASSIGN || len(targets) != 1 {
		return false
	}
	for _, earlier := range changes {
		for _, target := range source.Targets(earlier) {
			if earlier.End() < change.Pos() && types.ExprString(target) == types.ExprString(targets[0]) {
				return true
			}
		}
	}
	return false
}
