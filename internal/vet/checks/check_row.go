package checks

import (
	"go/ast"
	"slices"

	"github.com/sheaf-go/sheaf/internal/vet/source"
)

// checkRow finds a change to a row from Get or Range, after which the row goes nowhere. It is a copy,
// so the collection keeps the old value.
func checkRow(p *pass, f *source.Function) {
	isRead := func(a source.Assignment) bool {
		return p.Is(a.Value, "entity.Collection.Get", "entity.Collection.Range")
	}
	for change := range source.Nodes[ast.Stmt](p.Package, f.Body) {
		for _, target := range source.Targets(change) {
			row := p.Root(target)
			isPartOfRow := p.Object(target) == nil && slices.ContainsFunc(p.Assignments(row), isRead)
			if isPartOfRow && !p.isUsedAfter(change, target, f) {
				p.report(change, "%s is a copy of a row, so this change is never stored; "+
					"call Put(t, key, %[1]s) afterwards", row.Name())
			}
		}
	}
}

// isUsedAfter reports whether later code can see the change of a row's field: it uses the whole row,
// one of its methods, or that field.
func (p *pass) isUsedAfter(change ast.Stmt, target ast.Expr, f *source.Function) bool {
	row := p.Root(target)
	for name := range source.Nodes[*ast.Ident](p.Package, f.Body) {
		if p.TypesInfo.Uses[name] != row || source.Within(name, change) {
			continue
		}
		if field := p.Field(p.Parent(name)); field != nil && !p.Uses(target, field) {
			continue
		}
		// A literal may be deferred, and the flow does not show the order within one.
		if p.Owner(name) != f || f.Reaches(change, name) {
			return true
		}
	}
	return false
}
