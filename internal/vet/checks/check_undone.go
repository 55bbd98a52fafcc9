package checks

import (
	"go/ast"
	"go/types"

	"github.com/sheaf-go/sheaf/internal/vet/source"
)

// checkUndone finds the compensation of a saga's call that names the booking by that call's result, and
// not by undoneID. It also runs after a call that has failed, and the result is then empty, although
// the booking may stand.
func checkUndone(p *pass) {
	for _, step := range p.AllCalls {
		if !p.Is(step, "saga.Call") {
			continue
		}
		do := p.listing.CallFunction(source.Arg(step, 1))
		undo := p.listing.CallFunction(source.Arg(step, 2))
		if do == nil || undo == nil || p.Uses(undo.Body, undo.Signature.Params().At(2)) {
			continue
		}
		results := p.resultsOf(do)
		for read := range source.Nodes[*ast.SelectorExpr](p.Package, undo.Body) {
			if results[p.Field(read)] {
				p.report(read, "this compensation also runs after a call that has failed, and %s is then empty; "+
					"name that call by the third parameter, undoneID", types.ExprString(read))
				break
			}
		}
	}
}

// resultsOf returns the fields of the saga that the function of a call sets.
func (p *pass) resultsOf(do *source.Function) map[types.Object]bool {
	saga := do.Signature.Params().At(2)
	results := map[types.Object]bool{}
	for statement := range source.Nodes[*ast.AssignStmt](p.Package, do.Body) {
		for _, target := range statement.Lhs {
			if field := p.Field(target); field != nil && p.Root(target) == saga {
				results[field] = true
			}
		}
	}
	return results
}
