package checks

import (
	"go/ast"
	"go/types"

	"github.com/sheaf-go/sheaf/internal/vet/source"
)

// checkWord finds a step with an effect that does not say what becomes of it if its command fails. Sheaf stops such a
// command before the effect, but only once it runs.
//
// It has no fix: only the author knows whether the effect may stay, or how to take it back.
func checkWord(p *pass) {
	free, atomic := p.freeOfWords(), p.inTransactions()
	for _, call := range p.AllCalls {
		f := p.Owner(call)
		switch {
		case f == nil, atomic[p.Outermost(call)] != transaction{}:
		case p.Is(call, "entity.CallStep"):
			p.checkWordOfCall(call, free[f])
		case !free[f] && p.effects.Wordless(call) != "" && !p.isReturned(call) && !p.isLast(call, f):
			p.reportWrite(call, map[*source.Function]bool{})
		}
	}
}

// freeOfWords returns the functions whose steps need no word: undoings, the methods Done, Refused and Failed, and
// what only these run.
func (p *pass) freeOfWords() map[*source.Function]bool {
	callers := map[*source.Function][]*source.Function{}
	for _, call := range p.AllCalls {
		callee := p.FunctionOf(call.Fun)
		callers[callee] = append(callers[callee], p.Owner(call))
	}
	free := map[*source.Function]bool{}
	isFree := func(f *source.Function) bool {
		// A literal that is returned without a turn of its own is most likely the undoing of another package.
		_, isReturned := p.Parent(f.Node).(*ast.ReturnStmt)
		if f.IsCallback() || p.effects.IsInUndo(f.Body) || isReturned && f.Turn == nil || free[p.Owner(f.Node)] {
			return true
		}
		for _, caller := range callers[f] {
			if !free[caller] {
				return false
			}
		}
		return len(callers[f]) > 0 && f.Command() == nil
	}
	for hasGrown := true; hasGrown; {
		hasGrown = false
		for _, f := range p.Functions {
			if !free[f] && isFree(f) {
				free[f] = true
				hasGrown = true
			}
		}
	}
	return free
}

// checkWordOfCall reports a call whose result is dropped. The compiler finds the others, since only a word gives a call
// the method Wait.
func (p *pass) checkWordOfCall(call *ast.CallExpr, isFree bool) {
	if isFree || p.NextInChain(call) != nil || !p.IsDiscarded(call) {
		return
	}
	p.report(call, "the call %s does not say what becomes of it if its command fails; "+
		"add .Undo(func() { … }), .Undo(nil) if it only reads, or .Stays()", source.Short(p.Payload(call)))
}

// isReturned reports whether a function hands the step of a call to its caller, who may give it the word.
func (p *pass) isReturned(call *ast.CallExpr) bool {
	if p.Is(p.ChainEnd(call), "entity.Step.Wait") || !p.returnsStep(call) {
		return false
	}
	for ret := range source.Nodes[*ast.ReturnStmt](p.Package, p.Owner(call).Body) {
		if len(ret.Results) == 1 && p.StartOf(ret.Results[0]) == call && p.returnsStep(ret.Results[0]) {
			return true
		}
	}
	return false
}

func (p *pass) returnsStep(e ast.Expr) bool {
	return source.TypeName(p.TypesInfo.TypeOf(e)) == "entity.Step"
}

// isLast reports whether a function returns nil once the write of a call has succeeded, without another wait.
func (p *pass) isLast(call *ast.CallExpr, f *source.Function) bool {
	after := p.afterSuccess(f, call)
	if after.waitsAgain || len(after.refusals) > 0 {
		return false
	}
	isAwaited := p.HasCall(f.Body, func(wait *ast.CallExpr) bool {
		return p.effects.Waits(wait) && p.isFromStep(wait, call)
	})
	if !isAwaited {
		return !p.hasRequestBeside(call, f)
	}
	return !p.hasReply(call) && p.runsAlone(call, f)
}

// hasRequestBeside reports whether a function can start another request before or after one, or the same one in a
// loop, without a wait between them.
func (p *pass) hasRequestBeside(step *ast.CallExpr, f *source.Function) bool {
	return p.HasCall(f.Body, func(other *ast.CallExpr) bool {
		isFromHelper := p.returnsStep(other) && p.effects.Wordless(other) != ""
		isRequest := isFromHelper || p.Is(other, "entity.TellStep", "entity.AskStep")
		return isRequest && p.Owner(other) == f &&
			(p.reachesWithoutWait(other, step, f) || p.reachesWithoutWait(step, other, f))
	})
}

func (p *pass) reachesWithoutWait(from, to *ast.CallExpr, f *source.Function) bool {
	return f.Reaches(from, to) && !p.HasCall(f.Body, func(wait *ast.CallExpr) bool {
		return p.effects.Waits(wait) && f.Reaches(from, wait) && f.Reaches(wait, to)
	})
}

// hasReply reports whether a call returns the step of a question. Sheaf cannot assume the success of that.
func (p *pass) hasReply(call *ast.CallExpr) bool {
	if !p.returnsStep(call) {
		return false
	}
	result := source.Named(p.TypesInfo.TypeOf(call)).TypeArgs().At(0)
	return p.Is(call, "entity.AskStep") || !types.Identical(result, types.NewStruct(nil, nil))
}

// runsAlone reports whether a wait lies between each earlier step of a function and this one.
func (p *pass) runsAlone(step *ast.CallExpr, f *source.Function) bool {
	return !p.HasCall(f.Body, func(other *ast.CallExpr) bool {
		if other == step || !p.IsStep(other) || p.Owner(other) != f {
			return false
		}
		isBeside := p.HasCall(f.Body, func(first *ast.CallExpr) bool {
			return p.Is(first, "entity.First") && p.isRival(step, first) && p.isRival(other, first)
		})
		return isBeside || p.reachesWithoutWait(other, step, f)
	})
}

// reportWrite reports the place where the write of a call can get its word, which may be within a helper.
func (p *pass) reportWrite(call *ast.CallExpr, seen map[*source.Function]bool) {
	const text = "%s writes to its entity, and does not say what becomes of that if this command fails; " +
		"add .Undo(func() { … }) or .Stays() to its step, or give the command the method Atomic()"
	switch helper := p.FunctionOf(call.Fun); {
	case p.returnsStep(call), helper == nil:
		p.report(call, text, p.effects.Wordless(call))
	case !seen[helper]:
		seen[helper] = true
		for inner := range p.Calls(helper.Body) {
			if p.effects.Wordless(inner) != "" {
				p.reportWrite(inner, seen)
			}
		}
	}
}
