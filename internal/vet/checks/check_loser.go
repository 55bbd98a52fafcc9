package checks

import (
	"go/ast"

	"github.com/sheaf-go/sheaf/internal/vet/source"
)

// checkLoser finds a step in a race that has an effect and the word Stays. A loser of entity.First may have
// succeeded too. It then stays, and nothing warns of that: two rooms are booked.
func checkLoser(p *pass, f *source.Function) {
	for first := range p.Calls(f.Body, "entity.First") {
		// By hand, a program waits for the losers or compensates them after the race.
		isHandled := p.HasCall(f.Body, func(call *ast.CallExpr) bool {
			return call.Pos() > first.End() && p.looksAtLosers(call, first, f)
		})
		if isHandled || len(first.Args) == 1 && !first.Ellipsis.IsValid() {
			continue
		}
		for step := range p.Calls(f.Body) {
			if name := p.effects.AnyStays(step); name != "" && p.isRival(step, first) {
				p.report(first, "a loser of this race may have succeeded too, and then the effect of %s stays; "+
					"give each step .Undo(func() { … }) instead, or .Undo(nil) if it only reads", name)
			}
		}
	}
}

// looksAtLosers reports whether a call after a race may deal with its losers.
func (p *pass) looksAtLosers(call, first *ast.CallExpr, f *source.Function) bool {
	if p.Is(call, "entity.Step.Wait") {
		start := p.StartOf(call)
		return start == nil || p.isRival(start, first)
	}
	return p.isCompensation(call, f)
}
