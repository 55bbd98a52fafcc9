package source

import (
	"go/ast"
	"go/types"
	"slices"
	"strings"

	"golang.org/x/tools/go/types/typeutil"
)

// Callee returns the function or the method that a call names, or nil.
func (p *Package) Callee(call *ast.CallExpr) *types.Func {
	if fn, ok := typeutil.Callee(p.TypesInfo, call).(*types.Func); ok {
		return fn.Origin()
	}
	return nil
}

// Name returns the name of a call's callee, as in "entity.Turn.Until".
func (p *Package) Name(call *ast.CallExpr) string { return p.names[call] }

func functionName(fn *types.Func) string {
	if fn == nil {
		return ""
	}
	if receiver := fn.Signature().Recv(); receiver != nil {
		// A word means the same for a call as for any other step.
		return strings.Replace(TypeName(receiver.Type()), "entity.OpenCall", "entity.Step", 1) + "." + fn.Name()
	}
	return FullName(fn)
}

// Is reports whether an expression is a call of one of some functions.
func (p *Package) Is(e ast.Node, names ...string) bool {
	call, _ := e.(*ast.CallExpr)
	return slices.Contains(names, p.names[call])
}

// IsBuiltin reports whether an expression is a call of one of some builtins.
func (p *Package) IsBuiltin(e ast.Node, names ...string) bool {
	call, ok := e.(*ast.CallExpr)
	if !ok {
		return false
	}
	builtin, ok := p.Object(call.Fun).(*types.Builtin)
	return ok && slices.Contains(names, builtin.Name())
}

// IsDynamic reports whether only the running program knows the callee, since it is a value or a
// method of an interface.
func (p *Package) IsDynamic(call *ast.CallExpr) bool {
	callee := p.TypesInfo.Types[call.Fun]
	return !callee.IsType() && !callee.IsBuiltin() && typeutil.StaticCallee(p.TypesInfo, call) == nil
}

// IsStep reports whether a call is one of the three that return a step.
func (p *Package) IsStep(call *ast.CallExpr) bool {
	return p.Is(call, "entity.AskStep", "entity.TellStep", "entity.CallStep")
}

// IsUntil reports whether a call can postpone its command.
func (p *Package) IsUntil(call *ast.CallExpr) bool {
	return p.Is(call, "entity.Turn.Until", "entity.Turn.UntilDate")
}

// IsContinue reports whether a call names the next part of its command.
func (p *Package) IsContinue(call *ast.CallExpr) bool {
	return p.Is(call, "entity.Continue", "entity.ContinueApply")
}

// Receiver returns x of the call x.Method(), or nil.
func Receiver(call *ast.CallExpr) ast.Expr {
	if selector, ok := ast.Unparen(call.Fun).(*ast.SelectorExpr); ok {
		return selector.X
	}
	return nil
}

// Arg returns an argument of a call. It may be nil even for a parameter that exists, as in f(g()).
func Arg(call *ast.CallExpr, index int) ast.Expr {
	if index < len(call.Args) {
		return call.Args[index]
	}
	return nil
}

// TypeArgs returns the type arguments of a call, also those that were inferred.
func (p *Package) TypeArgs(call *ast.CallExpr) []types.Type {
	callee := ast.Unparen(call.Fun)
	switch indexed := callee.(type) {
	case *ast.IndexExpr:
		callee = indexed.X
	case *ast.IndexListExpr:
		callee = indexed.X
	}
	if selector, ok := callee.(*ast.SelectorExpr); ok {
		callee = selector.Sel
	}
	name, _ := callee.(*ast.Ident)
	return slices.Collect(p.TypesInfo.Instances[name].TypeArgs.Types())
}

// Payload returns the type of the command or the request in a call such as entity.Send or
// entity.CallStep. All of these have it as their last type argument.
func (p *Package) Payload(call *ast.CallExpr) types.Type {
	args := p.TypeArgs(call)
	if len(args) == 0 {
		return nil
	}
	return args[len(args)-1]
}

// IsToItself reports whether a command goes to the entity that gives it. The id is an argument of
// the call.
func (p *Package) IsToItself(call *ast.CallExpr, id ast.Expr) bool {
	kind := p.KindAt(call)
	return kind != "" && kind == TypeName(p.TypeArgs(call)[0]) && p.Is(p.Origin(id), "entity.Turn.ID")
}

// NextInChain returns the call of a method on the result of a call, or nil.
func (p *Package) NextInChain(call *ast.CallExpr) *ast.CallExpr {
	if next, ok := p.parents[p.parents[call]].(*ast.CallExpr); ok && Receiver(next) == call {
		return next
	}
	return nil
}

// ChainEnd returns the last call of a chain such as step.Within(…).Wait(), given an earlier one.
func (p *Package) ChainEnd(call *ast.CallExpr) *ast.CallExpr {
	for p.NextInChain(call) != nil {
		call = p.NextInChain(call)
	}
	return call
}

// StartOf returns the call that has made a step, or nil. It looks through variables, and through the
// methods of the step.
func (p *Package) StartOf(step ast.Expr) *ast.CallExpr {
	call := p.Origin(step)
	for p.Is(call, "entity.Step.Within", "entity.Step.Undo", "entity.Step.Stays", "entity.Step.Wait") {
		call = p.Origin(Receiver(call))
	}
	return call
}

// IsDiscarded reports whether the first result of a call, or of its chain, is not used.
func (p *Package) IsDiscarded(call *ast.CallExpr) bool {
	switch statement := p.parents[p.ChainEnd(call)].(type) {
	case *ast.ExprStmt:
		return true
	case *ast.AssignStmt:
		return len(statement.Rhs) == 1 && types.ExprString(statement.Lhs[0]) == "_"
	}
	return false
}
