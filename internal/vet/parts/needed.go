package parts

import (
	"cmp"
	"go/ast"
	"go/types"
	"strings"

	"github.com/sheaf-go/sheaf/internal/vet/source"
)

// Need is something that the app of a kind must list.
type Need struct {
	Entry
	Kind  string
	Short string // its name in a message
	Place string // of the code that needs it
}

// Use is a need as one package sees it.
type Use struct {
	Need
	At     ast.Node     // nil if the need is that of an import
	Object types.Object // the type or the variable; nil if this package has no name for it
}

func (l *Listing) need(at ast.Node, entry Entry, kind string, object types.Object) {
	need := Need{Entry: entry, Kind: cmp.Or(kind, anyKind), Short: object.Name(), Place: l.Place(at)}
	l.uses = append(l.uses, Use{Need: need, At: at, Object: object})
}

// collectNeeds notes what a call needs to be listed.
func (l *Listing) collectNeeds(call *ast.CallExpr) {
	callee := l.Callee(call)
	switch {
	case callee == nil || callee.Pkg() == nil:
	case l.Is(call, "entity.Use"):
		l.needProvided(call)
	case isParts(l.TypesInfo.TypeOf(call)):
		// It lists its arguments, and does not use them.
	default:
		l.needPayloads(call, callee)
		l.needCollections(call)
	}
}

// needPayloads notes the commands and the requests among the type arguments of a call. It goes by
// their constraints, and so knows entity.Send, web.Ask and the generic helpers of a program alike.
func (l *Listing) needPayloads(call *ast.CallExpr, callee *types.Func) {
	for i, t := range l.TypeArgs(call) {
		switch constraintOf(callee.Signature().TypeParams().At(i)) {
		case "entity.Command":
			l.needPayload(call, Applies, t, "Apply")
		case "entity.Question":
			l.needPayload(call, Answers, t, "Answer")
		case "entity.Request":
			l.needPayload(call, Calls, t, "Done")
		case "entity.Visit":
			l.needPayload(call, Joins, t, "Join")
		}
	}
}

// constraintOf names the constraint of a parameter, or the first that it joins, as those of entity.Continue do.
func constraintOf(parameter *types.TypeParam) string {
	if joined, ok := parameter.Constraint().(*types.Interface); ok && joined.NumEmbeddeds() > 0 {
		return source.TypeName(joined.EmbeddedType(0))
	}
	return source.TypeName(parameter.Constraint())
}

func (l *Listing) needPayload(call *ast.CallExpr, sort Sort, payload types.Type, method string) {
	named := source.Named(payload)
	state := source.Named(source.StateOf(source.Method(payload, method)))
	if named == nil || state == nil || types.IsInterface(named) {
		return // a type parameter, which is judged where the helper is called; or only known at run time
	}
	if strings.HasPrefix(source.TypeName(named), "saga.") { // saga.New lists Start, Signal and Cancel
		sort, named = Saga, state
	}
	l.need(call, Entry{sort, source.TypeName(named)}, source.TypeName(state), named.Obj())
}

func (l *Listing) needProvided(use *ast.CallExpr) {
	t := l.TypeArgs(use)[0]
	need := Need{
		Entry: Entry{Provide, providedName(t)},
		Kind:  cmp.Or(l.KindAt(use), anyKind),
		Short: types.TypeString(t, func(*types.Package) string { return "" }),
		Place: l.Place(use),
	}
	if need.Name != everything {
		l.uses = append(l.uses, Use{Need: need, At: use})
	}
}

// needCollections notes the collections that a call has as its receiver or as arguments.
func (l *Listing) needCollections(call *ast.CallExpr) {
	for _, e := range append([]ast.Expr{source.Receiver(call)}, call.Args...) {
		variable := l.Object(e)
		if !source.IsGlobal(variable) || source.TypeName(variable.Type()) != "entity.Collection" {
			continue
		}
		kind := source.Named(variable.Type()).TypeArgs().At(0)
		l.need(call, Entry{Collection, source.FullName(variable)}, source.TypeName(kind), variable)
	}
}
