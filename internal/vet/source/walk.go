package source

import (
	"go/ast"
	"go/types"
	"iter"
)

// Nodes yields the nodes of a type below a root. It enters literals, except those that take a turn:
// they are checked on their own.
func Nodes[N ast.Node](p *Package, root ast.Node) iter.Seq[N] {
	return func(yield func(N) bool) {
		if root == nil {
			return
		}
		wantsMore := true
		ast.Inspect(root, func(n ast.Node) bool {
			if f := p.byNode[n]; f != nil && f.Turn != nil && n != root {
				return false
			}
			if match, ok := n.(N); ok && wantsMore {
				wantsMore = yield(match)
			}
			return wantsMore
		})
	}
}

// Calls yields the calls below a root. With names, it yields only the calls of these functions.
func (p *Package) Calls(root ast.Node, names ...string) iter.Seq[*ast.CallExpr] {
	return func(yield func(*ast.CallExpr) bool) {
		for call := range Nodes[*ast.CallExpr](p, root) {
			if len(names) > 0 && !p.Is(call, names...) {
				continue
			}
			if !yield(call) {
				return
			}
		}
	}
}

// HasCall reports whether something holds for a call below a root.
func (p *Package) HasCall(root ast.Node, holds func(*ast.CallExpr) bool) bool {
	for call := range p.Calls(root) {
		if holds(call) {
			return true
		}
	}
	return false
}

// Uses reports whether the code below a root uses an object.
func (p *Package) Uses(root ast.Node, object types.Object) bool {
	for name := range Nodes[*ast.Ident](p, root) {
		if object != nil && p.TypesInfo.Uses[name] == object {
			return true
		}
	}
	return false
}

// Parent returns the node that directly encloses another.
func (p *Package) Parent(n ast.Node) ast.Node { return p.parents[n] }

// Around yields the nodes that enclose one, from the innermost up to the body of a function.
func (p *Package) Around(n ast.Node, f *Function) iter.Seq[ast.Node] {
	return func(yield func(ast.Node) bool) {
		for outer := p.parents[n]; outer != nil && outer != f.Node; outer = p.parents[outer] {
			if !yield(outer) {
				return
			}
		}
	}
}

// Branch returns the innermost arm of an if or a switch that has a node, and its conditions.
func (p *Package) Branch(n ast.Node, f *Function) (arm ast.Node, conditions []ast.Expr) {
	for outer := range p.Around(n, f) {
		switch outer := outer.(type) {
		case *ast.IfStmt:
			if Within(n, outer.Body) {
				return outer.Body, []ast.Expr{outer.Cond}
			}
			if Within(n, outer.Else) {
				return outer.Else, []ast.Expr{outer.Cond}
			}
		case *ast.CaseClause:
			return outer, outer.List
		}
	}
	return nil, nil
}

// Within reports whether a node is another one, or a part of it.
func Within(n, outer ast.Node) bool {
	return outer != nil && outer.Pos() <= n.Pos() && n.End() <= outer.End()
}
