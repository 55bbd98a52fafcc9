package effects

import (
	"go/ast"
	"slices"
	"strings"

	"github.com/sheaf-go/sheaf/internal/vet/source"
)

// IsKept reports whether an error comes from entity.Keep, or wraps one that does.
func (t *Table) IsKept(err ast.Expr) bool {
	call := t.Origin(err)
	if call == nil {
		return false
	}
	return t.Is(call, "entity.Keep") || t.ofCallee(call).Keeps || slices.ContainsFunc(t.wrappedBy(call), t.IsKept)
}

// MayBeNil reports whether an error comes from a wait, or from a function that is known to have a way to succeed.
func (t *Table) MayBeNil(err ast.Expr) bool {
	call := t.Origin(err)
	switch {
	case call == nil:
		return false
	case t.Is(call, "entity.Keep", "errors.Join"):
		return !slices.ContainsFunc(call.Args, func(arg ast.Expr) bool { return !t.MayBeNil(arg) })
	}
	return t.Is(call, "entity.Step.Wait", "entity.Turn.Sleep") || t.IsUntil(call) || t.ofCallee(call).Succeeds
}

// wrappedBy returns the errors that a call gets, except those of which fmt.Errorf takes only the text.
func (t *Table) wrappedBy(call *ast.CallExpr) (wrapped []ast.Expr) {
	// The format is the first argument, so each later one has the index of its verb.
	format := strings.ReplaceAll(t.TextOf(source.Arg(call, 0)), "%%", "")
	verbs := strings.Split(format, "%")
	for i, arg := range call.Args {
		wraps := !t.Is(call, "fmt.Errorf") || i < len(verbs) && strings.HasPrefix(verbs[i], "w")
		if wraps && source.IsError(t.TypesInfo.TypeOf(arg)) {
			wrapped = append(wrapped, arg)
		}
	}
	return wrapped
}

// readReturns reports whether each error of a function is kept, and whether its error can be nil.
func (t *Table) readReturns(f *source.Function) (keeps, succeeds bool) {
	if !f.ReturnsError() {
		return false, false
	}
	keeps = true
	for ret := range source.Nodes[*ast.ReturnStmt](t.Package, f.Body) {
		if t.Owner(ret) != f {
			continue
		}
		err := t.ErrorOf(ret, f)
		isBare := len(ret.Results) == 0 // its error may be any
		keeps = keeps && !isBare && (err == nil || t.IsKept(err))
		succeeds = succeeds || err == nil || t.MayBeNil(err)
	}
	return keeps, succeeds
}
