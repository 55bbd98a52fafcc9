package checks

import (
	"go/ast"

	"github.com/sheaf-go/sheaf/internal/vet/source"
)

// checkRefused finds a sent command whose method Refused cannot run, since it takes another kind than
// the sender's, or since the turn deletes the sender. Money that the method would take back then
// waits for an operator.
func checkRefused(p *pass, f *source.Function) {
	for send := range p.Calls(f.Body, "entity.Send", "entity.SendAfter") {
		command := p.Payload(send)
		taker := source.StateOf(source.Method(command, "Refused"))
		if source.Named(taker) == nil || !p.effects.Of(source.Method(command, "Apply")).Refuses {
			continue
		}
		deletesSender := p.HasCall(f.Body, func(call *ast.CallExpr) bool {
			return p.Is(call, "entity.Turn.Delete") && (f.Reaches(send, call) || f.Reaches(call, send))
		})
		// A timer to the entity itself ends with it, and so is never refused.
		if p.Is(send, "entity.SendAfter") && p.IsToItself(send, source.Arg(send, 2)) {
			continue
		}
		switch sender := p.KindAt(send); {
		case sender != "" && sender != source.TypeName(taker):
			p.report(send, "%s.Refused takes the kind %s, so a refusal never comes back to %s; "+
				"send a command whose Refused takes *%[3]s",
				source.Short(command), source.Short(taker), source.Short(p.Outermost(send).State.Type()))
		case deletesSender:
			p.report(send, "this turn deletes the entity, so %s.Refused cannot run; "+
				"use entity.TellStep, and delete after its Wait", source.Short(command))
		}
	}
}
