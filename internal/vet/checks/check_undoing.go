package checks

import (
	"go/ast"
	"go/types"

	"github.com/sheaf-go/sheaf/internal/vet/source"
)

// checkUndoing finds the function of an Undo that counts on what the method leaves. It runs after the method, so it
// sees the last value of each variable, and an error rolls back what it emits or stores.
func checkUndoing(p *pass, f *source.Function) {
	for word := range p.Calls(f.Body, "entity.Step.Undo") {
		undo, isLiteral := source.Arg(word, 0).(*ast.FuncLit)
		step := p.StartOf(word)
		if !isLiteral || step == nil || !p.IsStep(step) {
			continue
		}
		for statement := range source.Nodes[ast.Stmt](p.Package, f.Body) {
			p.checkChangeBeforeUndoing(statement, step, undo, f)
		}
		p.checkReadOfResult(step, undo, f)
		p.checkRecordsOfUndoing(undo, f)
	}
}

// checkChangeBeforeUndoing reports if a later statement changes a field that both a step and its undoing read.
func (p *pass) checkChangeBeforeUndoing(statement ast.Stmt, step *ast.CallExpr, undo *ast.FuncLit, f *source.Function) {
	if p.Owner(statement) != f || !f.Reaches(step, statement) {
		return
	}
	for _, target := range source.Targets(statement) {
		if read := p.readOf(target, undo); read != nil && p.Field(target) != nil && p.readOf(target, step) != nil {
			p.report(read, "this undoing runs after the method, which changes %s at line %d; "+
				"copy the value into a variable before the step", types.ExprString(target), p.Line(statement))
		}
	}
}

// checkReadOfResult reports the undoing of a call that names it by its result alone. A call in doubt has none.
func (p *pass) checkReadOfResult(step *ast.CallExpr, undo *ast.FuncLit, f *source.Function) {
	asksSheaf := func(call *ast.CallExpr) bool { return p.Is(call, "entity.Turn.CallID", "entity.Step.Wait") }
	if !p.Is(step, "entity.CallStep") || p.HasCall(undo, asksSheaf) {
		return
	}
	for wait := range p.Calls(f.Body, "entity.Step.Wait") {
		results := source.Targets(p.Parent(wait))
		if p.StartOf(wait) != step || len(results) == 0 {
			continue
		}
		if read := p.readOf(results[0], undo); read != nil {
			p.report(read, "this undoing also runs after a call that is in doubt, and %s is then empty; "+
				"name that call by t.CallID()", types.ExprString(read))
		}
	}
}

// checkRecordsOfUndoing reports the messages and rows of an undoing in a command that never returns entity.Keep.
func (p *pass) checkRecordsOfUndoing(undo *ast.FuncLit, f *source.Function) {
	keeps := func(call *ast.CallExpr) bool { return p.Is(call, "entity.Keep") }
	if f.Command() == nil || p.HasCall(f.Body, keeps) {
		return
	}
	for record := range p.Calls(undo, "entity.Emit", "entity.Append", "entity.Collection.Put") {
		p.report(record, "the error that starts this undoing also rolls this back; to keep it, return entity.Keep(err)")
	}
}

// readOf returns the first use of a variable or a field below a node, or nil.
func (p *pass) readOf(target ast.Expr, in ast.Node) ast.Expr {
	variable := p.Root(target)
	for e := range source.Nodes[ast.Expr](p.Package, in) {
		if variable != nil && p.Root(e) == variable && types.ExprString(e) == types.ExprString(target) {
			return e
		}
	}
	return nil
}
