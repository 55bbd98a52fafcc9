package effects

import (
	"go/ast"
	"go/types"
	"strings"

	"github.com/sheaf-go/sheaf/internal/vet/source"
)

// Cause says where a value comes from. The zero value means that it has no such origin.
type Cause struct {
	Why  string
	Call *ast.CallExpr // nil if the origin is no call
}

// Taint follows the results of certain calls through the variables and the fields of one function.
type Taint struct {
	table  *Table
	origin func(*ast.CallExpr) string
	marks  []mark
}

// mark says that a variable or one of its fields has a tainted value from an assignment on.
type mark struct {
	variable types.Object
	path     string // as in "order.Placed"
	at       ast.Node
	cause    Cause
}

// Follow taints what a function computes from the calls for which origin gives a reason.
func (t *Table) Follow(f *source.Function, origin func(*ast.CallExpr) string) *Taint {
	taint := &Taint{table: t, origin: origin}
	for n := range source.Nodes[ast.Node](t.Package, f.Body) {
		for _, a := range source.AssignmentsOf(n) {
			// The error beside a random value is nil in each run.
			if source.IsError(t.TypesInfo.TypeOf(a.Target)) {
				continue
			}
			if cause := taint.Of(a.Value); cause.Why != "" {
				taint.Mark(a, cause)
			}
		}
	}
	return taint
}

// Mark taints the target of an assignment.
func (t *Taint) Mark(a source.Assignment, cause Cause) {
	if variable := t.table.Root(a.Target); variable != nil {
		t.marks = append(t.marks, mark{variable, types.ExprString(a.Target), a.At, cause})
	}
}

// Of returns the first cause that taints an expression.
func (t *Taint) Of(e ast.Expr) (cause Cause) {
	if e == nil {
		return Cause{}
	}
	ast.Inspect(e, func(n ast.Node) bool {
		if cause.Why != "" {
			return false
		}
		switch n := n.(type) {
		case *ast.FuncLit:
			return false
		case *ast.CallExpr:
			if why := t.origin(n); why != "" {
				cause = Cause{why, n}
			}
			return !t.table.isReplayed(n)
		case *ast.Ident:
			cause = t.ofPath(n)
		case *ast.SelectorExpr:
			if t.table.Field(n) != nil && t.table.Root(n) != nil {
				cause = t.ofPath(n)
				return false // the other fields of its variable do not matter
			}
		}
		return true
	})
	return cause
}

// isReplayed reports whether each run gets the same result from a call, whatever its arguments.
func (t *Table) isReplayed(call *ast.CallExpr) bool {
	return t.Is(call, "entity.Remember") || t.Starts(call) || t.Waits(call) || t.changesTurn(call)
}

// ofPath returns the cause of a variable or a field at one of its uses.
func (t *Taint) ofPath(use ast.Expr) Cause {
	variable, path := t.table.Root(use), types.ExprString(use)
	for _, m := range t.marks {
		overlaps := isPrefix(m.path, path) || isPrefix(path, m.path)
		if m.variable == variable && overlaps && m.at.End() <= use.Pos() && !t.isReplaced(m, use) {
			return m.cause
		}
	}
	return Cause{}
}

// isPrefix reports whether one path is another, or contains it: "a.B" contains "a.B.C" and "a.B[i]".
func isPrefix(outer, inner string) bool {
	rest, ok := strings.CutPrefix(inner, outer)
	return ok && (rest == "" || rest[0] == '.' || rest[0] == '[')
}

// isReplaced reports whether a variable surely gets a new value between its mark and a use, as in
// "id = entity.Remember(t, id)". If that value is tainted too, it has a mark of its own.
func (t *Taint) isReplaced(m mark, use ast.Expr) bool {
	for _, a := range t.table.Assignments(m.variable) {
		isBetween := m.at.Pos() < a.At.Pos() && a.At.End() <= use.Pos()
		if isBetween && source.Within(use, t.table.Parent(a.At)) {
			return true
		}
	}
	return false
}
