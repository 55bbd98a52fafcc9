package checks

import (
	"go/ast"
	"go/types"

	"github.com/sheaf-go/sheaf/internal/vet/source"
)

// checkKey finds the function of a call that posts, and uses neither the call's id nor any other
// idempotency key. The function may run more than once, and the service then does the work twice. So does an
// entity that the function gives a command without a key.
func checkKey(p *pass) {
	for _, f := range p.callFunctions() {
		for tell := range p.Calls(f.Body, "entity.Tell") {
			p.report(tell, "a retry repeats this command, and the entity cannot tell; "+
				"use entity.TellOnce, with the call's id as the key")
		}
		if p.hasKey(f) {
			continue
		}
		for call := range p.Calls(f.Body) {
			if p.effects.Posts(call) {
				p.report(call, "a retry repeats this POST, and the service cannot tell; "+
					`pass the call's id on, as in request.Header.Set("Idempotency-Key", callID)`)
			}
		}
	}
}

// callFunctions returns the functions of this package that it passes to entity.Calls or saga.Call.
func (p *pass) callFunctions() (functions []*source.Function) {
	for _, call := range p.AllCalls {
		if !p.Is(call, "entity.Calls", "saga.Call") {
			continue
		}
		for _, arg := range call.Args {
			functions = append(functions, p.functionsIn(arg)...)
		}
	}
	return functions
}

// functionsIn returns the function that an argument stands for, and those that it wraps, as in logged(pay).
func (p *pass) functionsIn(arg ast.Expr) (functions []*source.Function) {
	if f := p.listing.CallFunction(arg); f != nil {
		functions = append(functions, f)
	}
	wrapper, ok := ast.Unparen(arg).(*ast.CallExpr)
	if !ok {
		return functions
	}
	for _, inner := range wrapper.Args {
		if signature, ok := p.Underlying(inner).(*types.Signature); ok && types.Identical(signature, p.Underlying(arg)) {
			functions = append(functions, p.functionsIn(inner)...)
		}
	}
	return functions
}

func (p *pass) hasKey(f *source.Function) bool {
	// The ids stand between the context and the request. A compensation has two.
	params := f.Signature.Params()
	for i := 1; i < params.Len()-1; i++ {
		if p.Uses(f.Body, params.At(i)) {
			return true
		}
	}
	return p.effects.NamesKey(f)
}
