package checks

import (
	"go/ast"

	"github.com/sheaf-go/sheaf/internal/vet/parts"
	"github.com/sheaf-go/sheaf/internal/vet/source"
)

// checkCallID finds a call that is repeated under a new id: by a loop after its error, or by a saga
// that retries a compensation. The service takes the new id for new work, and charges or refunds twice.
func checkCallID(p *pass) {
	inTurns(checkRetryLoops)(p)
	for _, step := range p.AllCalls {
		if !p.Is(step, "saga.Tell") {
			continue
		}
		// A step that goes forward may well need a new id, as a charge does after "declined".
		for _, telling := range p.listing.Tellings(source.Arg(step, 2)) {
			apply := p.Declared(source.Method(p.Payload(telling), "Apply"))
			if apply != nil && apply.Command() != nil {
				p.checkCompensatingCommand(apply)
			}
		}
	}
}

func checkRetryLoops(p *pass, f *source.Function) {
	for step := range p.Calls(f.Body, "entity.CallStep") {
		// An Undo takes the earlier round back, and a test of the error may rule out the doubt.
		if !p.getsNewID(step) || p.effects.Stays(step) == "" || !p.isRetryLoop(step, f) {
			continue
		}
		if p.UsesEntity(f.Body, "ErrInDoubt") || p.testsOwnError(step, f) || p.compensates(f, step, step) {
			continue
		}
		p.report(step, "each round calls %s with a new id, although the last may have had its effect; "+
			"add func (%[1]s) CallID() string, or let CallLimits.Timeout make the retries", source.Short(p.Payload(step)))
	}
}

// checkCompensatingCommand reports a call after whose success the command can refuse. Only then does
// the saga's next try get a new id.
func (p *pass) checkCompensatingCommand(apply *source.Function) {
	for step := range p.Calls(apply.Body, "entity.CallStep") {
		if !p.getsNewID(step) || p.effects.Stays(step) == "" || p.Owner(step) != apply {
			continue
		}
		for _, ret := range p.afterSuccess(apply, step, false).refusals {
			if p.Is(p.Origin(p.ErrorOf(ret, apply)), "entity.Step.Wait") {
				continue // after a step that has failed, the next try keeps the earlier results
			}
			p.report(step, "after the error at line %d the saga tries %s again, which calls %s with a new id; "+
				"add func (%[3]s) CallID() string",
				p.Line(ret), source.Short(apply.Command()), source.Short(p.Payload(step)))
		}
	}
}

// getsNewID reports whether the function of a step uses an id that Sheaf makes anew for each call.
func (p *pass) getsNewID(step *ast.CallExpr) bool {
	request := p.Payload(step)
	return source.Method(request, "CallID") == nil && p.listing.Has(parts.Keyed, source.TypeName(request))
}

// isRetryLoop reports whether a loop starts an equal step again after its error, and only then.
func (p *pass) isRetryLoop(step *ast.CallExpr, f *source.Function) bool {
	for outer := range p.Around(step, f) {
		switch outer.(type) {
		case *ast.ForStmt, *ast.RangeStmt:
			isRepeated := p.Owner(step) == f && f.Reaches(step, step) && !p.VariesIn(step, outer)
			return isRepeated && !p.afterSuccess(f, step, false).isRepeated
		}
	}
	return false
}

// testsOwnError reports whether a function compares a step's error with one of the program, such as
// "declined". That is an answer of the service, so a new id may be just what the next round needs.
func (p *pass) testsOwnError(step *ast.CallExpr, f *source.Function) bool {
	for test := range p.Calls(f.Body, "errors.Is") {
		target := p.Object(source.Arg(test, 1))
		isOwn := source.IsGlobal(target) && source.IsProgram(target.Pkg().Path())
		if isOwn && p.isFromStep(test.Args[0], step) {
			return true
		}
	}
	return false
}
