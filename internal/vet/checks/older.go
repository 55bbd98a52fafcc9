package checks

import (
	"fmt"
	"go/ast"
	"go/format"
	"go/token"
	"go/types"
	"slices"
	"strings"

	"golang.org/x/tools/go/analysis"

	"github.com/sheaf-go/sheaf/internal/vet/source"
)

// This file finds what a program for release v0.8.0 must change. If that does not compile, the driver has read it
// against the declarations of that release, in which CallStep returns a Step.

// isFormerCheck reports whether a program may still name a check in its comments.
func isFormerCheck(name string) bool { return name == "callid" || name == "doubt" }

// checkUpgrade finds the names that are gone, a later part without the method Failed, and an index without the id.
func checkUpgrade(p *pass) {
	for _, call := range p.AllCalls {
		switch {
		case p.IsContinue(call):
			p.checkLaterPart(call)
		case p.Is(call, "entity.Applies", "entity.Answers", "entity.Calls"):
			p.checkFormerMethods(call, p.TypeArgs(call)[0])
		case p.Is(call, "saga.New"):
			p.checkFormerMethod(call, p.TypeArgs(call)[0], "CallID", "delete it, and set Start.Key")
		case p.Is(call, "entity.NewIndex"):
			p.checkFunctionOfIndex(call)
		}
	}
	// A generic helper may list a type.
	for _, f := range p.Functions {
		if f.State != nil {
			p.checkFormerMethods(f.Node, f.Signature.Recv().Type())
		}
	}
	for _, file := range p.Files {
		for n := range ast.Preorder(file) {
			switch n := n.(type) {
			case *ast.SelectorExpr:
				p.checkFormerName(n)
			case *ast.CompositeLit:
				p.checkFlagsOfStart(n)
			}
		}
	}
}

// checkFormerMethods reports the methods for which Open refuses a command or a request.
func (p *pass) checkFormerMethods(at ast.Node, owner types.Type) {
	p.checkFormerMethod(at, owner, "CallID", "delete it, and give an Undo or CancelCall the id of t.CallID(); "+
		"if different requests must share an id, and the call has no Undo, rename it and let the function send it")
	p.checkFormerMethod(at, owner, "RetriesAnew",
		"delete it, and give each step an Undo, which is nil if it is safe to repeat")
	p.checkFormerMethod(at, owner, "Abortable", "delete it, since an abort of its sender interrupts the command")
}

// checkFormerMethod reports at the declaration of a method, or at a node if that is in another package.
func (p *pass) checkFormerMethod(at ast.Node, owner types.Type, name, step string) {
	method := source.Method(owner, name)
	if method == nil {
		return
	}
	if f := p.Declared(method); f != nil {
		at = f.Node
	}
	p.report(at, "Open refuses the method %s of %s; %s", name, source.Short(owner), step)
}

// checkFunctionOfIndex has no fix. That could not reach a function which comes from elsewhere, and a program with
// both forms compiles against no release.
func (p *pass) checkFunctionOfIndex(call *ast.CallExpr) {
	by, ok := p.TypesInfo.TypeOf(call.Args[len(call.Args)-1]).Underlying().(*types.Signature)
	if ok && by.Params().Len() == 1 {
		p.report(call, "the function of NewIndex also gets the entity's id; give it a first parameter, as in _ string")
	}
}

const flagOfStart = "Start.%s always holds; delete it"

func isFlagOfStart(owner types.Type, name string) bool {
	return source.TypeName(owner) == "saga.Start" && (name == "Strict" || name == "KeyWithInput")
}

func (p *pass) checkFormerName(e *ast.SelectorExpr) {
	switch owner := p.TypesInfo.TypeOf(e.X); {
	case source.IsTurn(owner) && e.Sel.Name == "Compensate":
		p.report(e, "Turn.Compensate is gone; start these steps in the .Undo(func() { … }) of the step that they take back")
	case source.IsTurn(owner) && e.Sel.Name == "Interrupt":
		p.report(e, "Turn.Interrupt is gone; call Abort, and make each compensation of the holder an Undo")
	case isFlagOfStart(owner, e.Sel.Name):
		p.reportWithFix(e, p.removeAssignment(e), flagOfStart, e.Sel.Name)
	}
}

// removeAssignment returns the edit that deletes a statement which gives a field a constant, or nil.
func (p *pass) removeAssignment(field ast.Expr) []analysis.TextEdit {
	statement, ok := p.Parent(field).(*ast.AssignStmt)
	if !ok || len(statement.Lhs) != 1 || statement.Lhs[0] != field || !p.isConstant(statement.Rhs[0]) {
		return nil
	}
	block, ok := p.Parent(statement).(*ast.BlockStmt)
	if !ok {
		return nil
	}
	return p.removeFrom(statement, after(block.List, ast.Stmt(statement), block.Rbrace))
}

// isConstant reports whether an expression can go without leaving a variable unused.
func (p *pass) isConstant(e ast.Expr) bool { return p.TypesInfo.Types[e].Value != nil }

func (p *pass) checkFlagsOfStart(literal *ast.CompositeLit) {
	for _, element := range literal.Elts {
		field, ok := element.(*ast.KeyValueExpr)
		if !ok || !isFlagOfStart(p.TypesInfo.TypeOf(literal), types.ExprString(field.Key)) {
			continue
		}
		var edits []analysis.TextEdit
		if p.isConstant(field.Value) {
			edits = p.removeFrom(field, after(literal.Elts, element, literal.Rbrace))
		}
		p.reportWithFix(field, edits, flagOfStart, types.ExprString(field.Key))
	}
}

// after returns where the node begins that follows one in a list, or else the end of the list.
func after[N interface {
	ast.Node
	comparable
}](list []N, n N, end token.Pos) token.Pos {
	if i := slices.Index(list, n) + 1; i < len(list) {
		return list[i].Pos()
	}
	return end
}

// removeFrom returns the edit that deletes a node up to the next one. The comments of later lines stay.
func (p *pass) removeFrom(n ast.Node, next token.Pos) []analysis.TextEdit {
	for _, comment := range p.FileOf(n).Comments {
		if comment.Pos() > n.End() && p.Line(comment) > p.Line(n) {
			next = min(next, comment.Pos())
		}
	}
	return []analysis.TextEdit{remove(n.Pos(), next)}
}

func (p *pass) checkLaterPart(call *ast.CallExpr) {
	part := p.Payload(call)
	if found, _, _ := types.LookupFieldOrMethod(part, false, nil, "Failed"); found != nil {
		return
	}
	if failed := source.Method(part, "Failed"); failed != nil {
		p.reportWithFix(call, p.dropPointer(p.Declared(failed)),
			"the method Failed of the later part %s has a pointer receiver; give it a value receiver", source.Short(part))
		return
	}
	method := "Apply"
	if p.Is(call, "entity.Continue") {
		method = "Answer"
	}
	p.reportWithFix(call, p.addFailed(part, p.Declared(source.Method(part, method))),
		"the later part %s needs a method Failed, which is empty if the earlier parts leave nothing to take back",
		source.Short(part))
}

// dropPointer returns the edit that gives a method a value receiver, or nil if the method may need the pointer.
func (p *pass) dropPointer(method *source.Function) []analysis.TextEdit {
	if method == nil {
		return nil
	}
	for name := range source.Nodes[*ast.Ident](p.Package, method.Body) {
		_, isSelected := p.Parent(name).(*ast.SelectorExpr)
		if p.TypesInfo.Uses[name] == method.Signature.Recv() && !isSelected {
			return nil
		}
	}
	star, ok := method.Node.(*ast.FuncDecl).Recv.List[0].Type.(*ast.StarExpr)
	if !ok {
		return nil
	}
	return []analysis.TextEdit{remove(star.Pos(), star.X.Pos())}
}

// addFailed returns the edit that declares an empty Failed after the own method of a part, or nil.
func (p *pass) addFailed(part types.Type, method *source.Function) []analysis.TextEdit {
	if method == nil || source.TypeName(method.Command()) != source.TypeName(part) {
		return nil
	}
	decl := method.Node.(*ast.FuncDecl)
	params := decl.Type.Params.List
	text := fmt.Sprintf("\n\nfunc (%s) Failed(%s, %s, error) {}",
		strings.TrimPrefix(types.ExprString(decl.Recv.List[0].Type), "*"),
		types.ExprString(params[0].Type), types.ExprString(params[1].Type))

	// A comment at the end of the method's last line belongs to that.
	end := decl.End()
	for _, comment := range p.FileOf(decl).Comments {
		if comment.Pos() >= end && p.Line(comment) == p.Fset.Position(decl.End()).Line {
			end = comment.End()
		}
	}
	return []analysis.TextEdit{insert(end, text)}
}

// isUsedAsStep reports whether a call without a word is stored or passed on where only a step fits.
func (p *pass) isUsedAsStep(call *ast.CallExpr) bool {
	if !p.returnsStep(call) {
		return false // the program compiles
	}
	for _, used := range p.TypesInfo.Uses {
		if source.FullName(used) == "entity.OpenCall" {
			return false // the package has made this step, and may mean that type
		}
	}
	var variable types.Object
	for _, a := range source.AssignmentsOf(p.Parent(call)) {
		if name, ok := a.Target.(*ast.Ident); ok && a.Value == call {
			variable = p.TypesInfo.Defs[name]
		}
	}
	if declared, ok := p.Parent(call).(*ast.ValueSpec); variable == nil || ok && declared.Type != nil {
		return true
	}
	for name := range source.Nodes[*ast.Ident](p.Package, p.Owner(call).Body) {
		method := p.Parent(p.Parent(name))
		if p.TypesInfo.Uses[name] == variable && !p.Is(method, "entity.Step.Undo", "entity.Step.Stays") {
			return true
		}
	}
	return false
}

// moveBehindWord returns the edits that put a call of Within after the word that follows it.
func (p *pass) moveBehindWord(within *ast.CallExpr) []analysis.TextEdit {
	word := p.NextInChain(within)
	from, to := within.Fun.(*ast.SelectorExpr).Sel, word.Fun.(*ast.SelectorExpr).Sel
	isMoved := func(c *ast.CommentGroup) bool { return from.Pos() < c.Pos() && c.Pos() < to.Pos() }
	var limit strings.Builder
	if slices.ContainsFunc(p.FileOf(within).Comments, isMoved) || format.Node(&limit, p.Fset, within.Args[0]) != nil {
		return nil
	}
	dot := "."
	if p.Line(to) > p.Line(from) {
		dot = ".\n"
	}
	return []analysis.TextEdit{remove(from.Pos(), to.Pos()), insert(word.End(), dot+"Within("+limit.String()+")")}
}
