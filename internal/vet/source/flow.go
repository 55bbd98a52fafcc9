package source

import (
	"go/ast"
	"slices"

	"golang.org/x/tools/go/cfg"
)

// Locate returns the block of the control flow, and the index of its statement, that has a node.
// What stands in a literal counts for the statement around that. The block is nil if there is none.
func (f *Function) Locate(n ast.Node) (*cfg.Block, int) {
	if f.graph == nil {
		f.graph = cfg.New(f.Body, mayReturn)
	}
	for _, block := range f.graph.Blocks {
		for i, statement := range block.Nodes {
			if Within(n, statement) {
				return block, i
			}
		}
	}
	return nil, 0
}

func mayReturn(call *ast.CallExpr) bool {
	name, ok := call.Fun.(*ast.Ident)
	return !ok || name.Name != "panic"
}

// Reaches reports whether one node can run after another. A node reaches itself only in a loop.
func (f *Function) Reaches(from, to ast.Node) bool {
	start, fromIndex := f.Locate(from)
	goal, toIndex := f.Locate(to)
	if start == nil || goal == nil {
		return false
	}
	if start == goal && fromIndex < toIndex {
		return true
	}
	// Within a statement, what ends first runs first: an argument before its call.
	if start == goal && fromIndex == toIndex && from != to && from.End() <= to.End() {
		return true
	}

	seen := map[*cfg.Block]bool{}
	var leadsToGoal func(*cfg.Block) bool
	leadsToGoal = func(block *cfg.Block) bool {
		if seen[block] {
			return false
		}
		seen[block] = true
		return block == goal || slices.ContainsFunc(block.Succs, leadsToGoal)
	}
	return slices.ContainsFunc(start.Succs, leadsToGoal)
}

// ErrorOf returns the error with which a return of a function may refuse the command, or nil.
func (p *Package) ErrorOf(ret *ast.ReturnStmt, f *Function) ast.Expr {
	if len(ret.Results) == 0 || p.Owner(ret) != f {
		return nil
	}
	last := ret.Results[len(ret.Results)-1]
	if p.IsNil(last) || p.IsContinue(p.Origin(last)) {
		return nil
	}
	return last
}
