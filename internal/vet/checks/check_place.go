package checks

import (
	"go/ast"

	"github.com/sheaf-go/sheaf/internal/vet/source"
)

// checkPlace finds what always panics or fails in its sort of method: a wait in Done, Refused, Failed, Join
// or Leave, a step in a command that passes, an abort that queues, and a step to the entity itself.
func checkPlace(p *pass, f *source.Function) {
	passes := source.Method(f.Command(), "Passes") != nil
	for call := range p.Calls(f.Body) {
		waits := p.effects.Waits(call) || p.IsUntil(call) || p.IsContinue(call)
		switch {
		case f.IsCallback() && waits:
			p.report(call, "%s cannot wait or continue, so this panics and the entity is stuck; "+
				"let it entity.Send a command to t.ID(), and wait in that", f.Object.Name())
		case passes && (waits || p.effects.Starts(call)):
			p.report(call, "a command with the method Passes can have no step and no wait, so this panics; "+
				"move it to a command without Passes")
		case f.Command() != nil && !passes && p.Is(call, "entity.Turn.Abort"):
			p.report(call, "%s queues behind the command that it is to stop, and so never stops it; "+
				"add func (%[1]s) Passes() {}", source.Short(f.Command()))
		case f.Command() != nil && p.isStepToItself(call):
			p.report(call, "a step to its own entity always fails with ErrBusy; "+
				"call the command's method, or use entity.Continue")
		}
	}
}

// isStepToItself reports whether a step would queue behind its own command.
func (p *pass) isStepToItself(call *ast.CallExpr) bool {
	if !p.Is(call, "entity.AskStep", "entity.TellStep") || !p.IsToItself(call, source.Arg(call, 1)) {
		return false
	}
	// A command that passes does not queue, and a step without a Wait stays queued until the end.
	return source.Method(p.Payload(call), "Passes") == nil && p.Is(p.ChainEnd(call), "entity.Step.Wait")
}
