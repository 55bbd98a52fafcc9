package checks

import (
	"go/ast"
	"go/types"

	"github.com/sheaf-go/sheaf/internal/vet/source"
)

// checkAtomic finds what must not happen within a transaction. Sheaf stops such a command before any effect, but only
// once it runs, and a branch may be rare.
func checkAtomic(p *pass) {
	all := p.inTransactions()
	for _, call := range p.AllCalls {
		in, isWithin := all[p.Outermost(call)]
		if !isWithin {
			continue
		}
		const outside = "%s waits for the outside, within the transaction of %s; " +
			"do that in a plain command that has a step to the atomic one, or in another part"
		switch {
		case p.Is(call, "entity.CallStep"):
			p.report(call, outside, "the call "+source.Short(p.Payload(call)), in.root)
		case p.Is(call, "entity.Turn.Sleep"):
			p.report(call, outside, "this sleep", in.root)
		case p.Is(call, "entity.Step.Undo", "entity.Step.Stays") && !p.Is(p.StartOf(call), "entity.CallStep"):
			p.report(call, "this step commits or rolls back with the transaction of %s; delete its word", in.root)
		case p.Is(call, "entity.Keep"):
			p.report(call, "the transaction of %s keeps nothing if it fails; "+
				"keep the record in a plain command that has a step to it", in.root)
		case in.isParticipant && (p.IsUntil(call) || p.IsContinue(call)):
			p.report(call, "this command is a step in the transaction of %s, and so cannot wait or continue; "+
				"do that in %[1]s", in.root)
		}
	}
}

// transaction says why a function runs within one.
type transaction struct {
	root          string // the name of an atomic command
	isParticipant bool   // a step lies between that and the function
}

// inTransactions returns the methods of the package's atomic commands, with all that these call or ask in the package.
func (p *pass) inTransactions() map[*source.Function]transaction {
	all := map[*source.Function]transaction{}
	var add func(f *source.Function, in transaction)
	add = func(f *source.Function, in transaction) {
		if known, isKnown := all[f]; f == nil || isKnown && (known.isParticipant || !in.isParticipant) {
			return
		}
		all[f] = in
		for call := range p.Calls(f.Body) {
			if receiver := p.receiverOf(call); receiver != nil {
				add(p.Declared(receiver), transaction{in.root, true})
			} else if helper := p.FunctionOf(call.Fun); helper != nil && helper.Turn != nil {
				add(helper, in)
			}
		}
	}
	for _, f := range p.Functions {
		if command := f.Command(); command != nil && source.Method(command, "Atomic") != nil {
			add(f, transaction{root: source.Short(command)})
		}
	}
	return all
}

// receiverOf returns the method that runs for the step which a call starts; nil for any other call.
func (p *pass) receiverOf(call *ast.CallExpr) *types.Func {
	switch p.Name(call) {
	case "entity.AskStep":
		return source.Method(p.Payload(call), "Answer")
	case "entity.TellStep":
		return source.Method(p.Payload(call), "Apply")
	}
	return nil
}
