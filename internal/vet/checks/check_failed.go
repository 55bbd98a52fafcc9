package checks

import (
	"go/ast"
	"go/types"

	"github.com/sheaf-go/sheaf/internal/vet/source"
)

// checkFailed finds a command with a method Failed that is sent. Failed runs only for a later part of
// a command, so nothing cleans up after a time-out, and an order stays "processing" for ever.
func checkFailed(p *pass, f *source.Function) {
	for send := range p.Calls(f.Body, "entity.Send", "entity.SendAfter") {
		command := p.Payload(send)
		apply := source.Method(command, "Apply")
		failed := source.Method(command, "Failed")
		if source.StateOf(failed) == nil || p.effects.Of(failed).IsEmpty || !p.effects.Of(apply).Refuses {
			continue
		}
		if source.Method(command, "Refused") != nil || p.continuesWithItself(command, apply) {
			continue
		}
		p.report(send, "%s.Failed runs only for a later part, and not if the command is sent; "+
			"return entity.ContinueApply(t, %[1]s{…}), or handle the error in its Apply", source.Short(command))
	}
}

// continuesWithItself reports whether a command is a loop of parts. Its Failed is then for the later
// rounds, however the first has begun.
func (p *pass) continuesWithItself(command types.Type, apply *types.Func) bool {
	method := p.Declared(apply)
	return method != nil && p.HasCall(method.Body, func(call *ast.CallExpr) bool {
		return p.IsContinue(call) && source.TypeName(p.Payload(call)) == source.TypeName(command)
	})
}
