package checks

import (
	"go/ast"
	"go/constant"
	"net/http"
	"strings"

	"github.com/sheaf-go/sheaf/internal/vet/source"
)

// checkKey finds the function of a call that posts, and uses neither the call's id nor any other
// idempotency key. The function may run more than once, and the service then does the work twice.
func checkKey(p *pass) {
	for _, f := range p.callFunctions() {
		if p.hasKey(f) {
			continue
		}
		for call := range p.Calls(f.Body) {
			if p.posts(call) {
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
			if f := p.listing.CallFunction(arg); f != nil {
				functions = append(functions, f)
			}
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
	for e := range source.Nodes[ast.Expr](p.Package, f.Body) {
		if strings.Contains(strings.ToLower(p.textOf(e)), "idempotency") {
			return true
		}
	}
	return false
}

func (p *pass) posts(call *ast.CallExpr) bool {
	switch p.Name(call) {
	case "net/http.Post", "net/http.PostForm", "net/http.Client.Post", "net/http.Client.PostForm":
		return true
	case "net/http.NewRequest":
		return p.textOf(source.Arg(call, 0)) == http.MethodPost
	case "net/http.NewRequestWithContext":
		return p.textOf(source.Arg(call, 1)) == http.MethodPost
	}
	return false
}

// textOf returns the value of a constant string, and "" for another expression.
func (p *pass) textOf(e ast.Expr) string {
	if value := p.TypesInfo.Types[e].Value; value != nil && value.Kind() == constant.String {
		return constant.StringVal(value)
	}
	return ""
}
