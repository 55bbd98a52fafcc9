package checks

import (
	"go/ast"
	"go/types"
	"slices"

	"github.com/sheaf-go/sheaf/internal/vet/source"
)

// checkUntil finds an Until or UntilDate that does not come first, or comes twice, and a Continue that
// does not come last. Each of them panics.
func checkUntil(p *pass, f *source.Function) {
	if f.IsCallback() {
		return // the check place says that these cannot wait at all
	}
	deeds := p.deedsOf(f)
	for call := range p.Calls(f.Body) {
		switch {
		case p.Owner(call) != f:
		case p.IsUntil(call):
			p.checkComesFirst(call, deeds, f)
		case p.IsContinue(call):
			isFollowed := slices.ContainsFunc(deeds, func(deed ast.Node) bool { return f.Reaches(call, deed) })
			_, isIgnored := p.Parent(call).(*ast.ExprStmt)
			if isFollowed || isIgnored {
				p.report(call, "the method panics if it does anything after %s; "+
					"write return entity.%[1]s(t, next) as its end", p.Callee(call).Name())
			}
		}
	}
}

// deedsOf returns the changes and the steps of a function, except those in its literals.
func (p *pass) deedsOf(f *source.Function) []ast.Node {
	deeds := p.effects.Changes(f)
	for call := range p.Calls(f.Body) {
		if p.effects.Starts(call) {
			deeds = append(deeds, call)
		}
	}
	return slices.DeleteFunc(deeds, func(deed ast.Node) bool { return p.Owner(deed) != f })
}

func (p *pass) checkComesFirst(until *ast.CallExpr, deeds []ast.Node, f *source.Function) {
	earlier := slices.Clone(deeds)
	for other := range p.Calls(f.Body) {
		if p.IsUntil(other) && !p.neverPasses(other, f) {
			earlier = append(earlier, other)
		}
	}
	for _, n := range earlier {
		if f.Reaches(n, until) {
			p.report(until, "%s panics after line %d, since it must come first and only once; "+
				"move it to a later part, and return entity.Continue(t, part) here", p.Callee(until).Name(), p.Line(n))
		}
	}
}

// neverPasses reports whether an Until runs only while its condition is false, as in
// "if !ready { t.Until(ready, …) }". The run that gets past that has not called it.
func (p *pass) neverPasses(until *ast.CallExpr, f *source.Function) bool {
	_, conditions := p.Branch(until, f)
	if len(conditions) != 1 {
		return false
	}
	ready := types.ExprString(until.Args[0])
	return ready == "false" || types.ExprString(conditions[0]) == "!"+ready
}
