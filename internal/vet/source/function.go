package source

import (
	"go/ast"
	"go/types"
	"slices"

	"golang.org/x/tools/go/cfg"
)

// Function is a declared function or a literal.
type Function struct {
	Node      ast.Node
	Body      *ast.BlockStmt
	Signature *types.Signature
	Object    *types.Func // nil for a literal
	Turn      *types.Var  // its parameter of type *entity.Turn, if any
	State     *types.Var  // the entity's state; nil unless Sheaf itself calls this method

	graph *cfg.CFG // built when it is first needed
}

func (p *Package) addDeclaration(decl *ast.FuncDecl) {
	object, ok := p.TypesInfo.Defs[decl.Name].(*types.Func)
	if !ok || decl.Body == nil {
		return
	}
	f := &Function{Node: decl, Body: decl.Body, Signature: object.Signature(), Object: object}
	p.addFunction(f)
	p.byObject[object] = f

	params := f.Signature.Params()
	isEntry := f.IsMethod("Apply", "Answer", "Done", "Refused", "Failed", "Join", "Leave")
	if isEntry && params.Len() >= 2 && params.At(0) == f.Turn {
		f.State = params.At(1)
	}
}

func (p *Package) addLiteral(literal *ast.FuncLit) {
	if signature, ok := p.TypesInfo.TypeOf(literal).(*types.Signature); ok {
		p.addFunction(&Function{Node: literal, Body: literal.Body, Signature: signature})
	}
}

func (p *Package) addFunction(f *Function) {
	for param := range f.Signature.Params().Variables() {
		if IsTurn(param.Type()) {
			f.Turn = param
		}
	}
	p.Functions = append(p.Functions, f)
	p.byNode[f.Node] = f
}

// IsMethod reports whether the function is a method with one of some names.
func (f *Function) IsMethod(names ...string) bool {
	return f.Signature.Recv() != nil && slices.Contains(names, f.Object.Name())
}

// ReturnsError reports whether the last result of the function is an error.
func (f *Function) ReturnsError() bool {
	results := f.Signature.Results()
	return results.Len() > 0 && IsError(results.At(results.Len()-1).Type())
}

// Command returns the type whose method Apply or Answer the function is, or nil.
func (f *Function) Command() types.Type {
	if f.State == nil || !f.IsMethod("Apply", "Answer") {
		return nil
	}
	return f.Signature.Recv().Type()
}

// IsCallback reports whether the function is a method Done, Refused, Failed, Join or Leave. These run
// once, and cannot wait: their steps are simply sent.
func (f *Function) IsCallback() bool { return f.State != nil && f.Command() == nil }

// Declared returns the declaration of a function, if that is in this package.
func (p *Package) Declared(fn *types.Func) *Function {
	if fn == nil {
		return nil
	}
	return p.byObject[fn.Origin()]
}

// FunctionOf returns the function of this package that an expression is or names, or nil.
func (p *Package) FunctionOf(e ast.Expr) *Function {
	e = ast.Unparen(e)
	if selector, ok := e.(*ast.SelectorExpr); ok {
		e = selector.Sel
	}
	if fn, ok := p.Object(e).(*types.Func); ok {
		return p.Declared(fn)
	}
	// A variable that is assigned twice could hold either function.
	if all := p.Assignments(p.Object(e)); len(all) == 1 {
		e = all[0].Value
	}
	return p.byNode[e]
}

// Owner returns the innermost function around a node, or nil.
func (p *Package) Owner(n ast.Node) *Function {
	for outer := p.parents[n]; outer != nil; outer = p.parents[outer] {
		if f := p.byNode[outer]; f != nil {
			return f
		}
	}
	return nil
}

// Outermost returns the outermost function around a node, or nil.
func (p *Package) Outermost(n ast.Node) (outermost *Function) {
	for f := p.Owner(n); f != nil; f = p.Owner(f.Node) {
		outermost = f
	}
	return outermost
}

// KindAt returns the name of the kind in whose method a node stands. In a helper it returns "".
func (p *Package) KindAt(n ast.Node) string {
	if f := p.Outermost(n); f != nil && f.State != nil {
		return TypeName(f.State.Type())
	}
	return ""
}
