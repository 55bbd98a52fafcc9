package checks

import (
	"go/ast"
	"go/types"
	"strings"

	"github.com/sheaf-go/sheaf/internal/vet/source"
)

// checkBlocks finds a turn that sleeps, asks the instance or its mirror, or reaches a network or a file. All
// entities of its vnode wait meanwhile, and a crash repeats the effect.
func checkBlocks(p *pass, f *source.Function) {
	for call := range p.Calls(f.Body) {
		if helper := p.Declared(p.Callee(call)); helper != nil && helper.Turn != nil {
			continue // it is reported in the helper
		}
		blocker := p.effects.Blocks(call)
		if blocker == "" && p.callsClient(call) {
			blocker = types.ExprString(call.Fun)
		}
		switch {
		case blocker == "":
		case blocker == "time.Sleep":
			p.report(call, "time.Sleep in a turn stops all entities of the vnode; use t.Sleep or entity.SendAfter")
		case strings.HasPrefix(blocker, "entity.") || blocker == "saga.Result":
			p.report(call, "%s in a turn stops the vnode, and may wait for itself; "+
				"use entity.Send, or entity.AskStep(t, id, question).Wait()", blocker)
		case strings.HasPrefix(blocker, "query."):
			p.report(call, "%s cannot run in a turn, for which it would wait; "+
				"run the query before the command and pass its result in, or make it the function of a call", blocker)
		default:
			p.report(call, "%s in a turn stops the vnode, and is repeated with the turn; "+
				"use entity.Call, or entity.CallStep(t, request).Wait()", blocker)
		}
	}
}

// callsClient reports whether a call gets a context that the turn has made up. A turn has none, so
// that is the sign of a client, even behind an interface.
func (p *pass) callsClient(call *ast.CallExpr) bool {
	first := source.Arg(call, 0)
	if first == nil || source.TypeName(p.TypesInfo.TypeOf(first)) != "context.Context" {
		return false
	}
	if !p.Is(p.Origin(first), "context.Background", "context.TODO", "context.WithTimeout") {
		return false
	}
	// These take a context for its values, and do not wait.
	for _, harmless := range []string{"context.", "log/slog.", "runtime/", "go.opentelemetry.io/"} {
		if strings.HasPrefix(p.Name(call), harmless) {
			return false
		}
	}
	return true
}
