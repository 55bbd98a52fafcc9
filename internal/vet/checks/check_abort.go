package checks

import (
	"go/ast"

	"github.com/sheaf-go/sheaf/internal/vet/parts"
	"github.com/sheaf-go/sheaf/internal/vet/source"
)

// checkAbort finds a compensation by hand that waits, in a kind whose commands can be aborted. After an
// abort all later steps fail, so the compensation fails just when it is needed.
func checkAbort(p *pass, f *source.Function) {
	if !p.listing.Has(parts.Aborted, source.TypeName(f.State.Type())) {
		return
	}
	for step := range p.Calls(f.Body) {
		// An abort spares a step without a Wait.
		if !p.IsStep(step) || !p.Is(p.ChainEnd(step), "entity.Step.Wait") || p.effects.IsInUndo(step) {
			continue
		}
		followsEffect := p.HasCall(f.Body, func(earlier *ast.CallExpr) bool {
			return earlier.End() < step.Pos() && p.effects.AnyStays(earlier) != ""
		})
		if followsEffect && p.certainRefusal(step, f) != nil {
			p.report(step, "this kind can be aborted, and an abort would fail this compensation too; "+
				"make it the .Undo(func() { … }) of its step")
		}
	}
}
