package surface

import (
	"fmt"
	"go/types"
	"iter"
	"slices"
	"strings"
)

// names spells types so that two spellings are equal if a program cannot tell the types apart. It resolves aliases,
// omits the names of parameters, and numbers type parameters: $0, $1.
type names struct {
	chosen  map[*types.Named]*types.TypeName // the one name of each type of the module
	pending []*types.TypeName                // types without a public name that were spelled, and that hidden has not yielded
}

// newNames chooses a name for each type: the one that a release defined it by, else its own, else its first alias.
func newNames(exported []types.Object, released Facts) *names {
	n := &names{chosen: map[*types.Named]*types.TypeName{}}
	choose := func(fits func(*types.TypeName) bool) {
		for _, o := range exported {
			if name, ok := o.(*types.TypeName); ok && fits(name) {
				if t := denoted(name); t != nil && n.chosen[t] == nil {
					n.chosen[t] = name
				}
			}
		}
	}
	choose(func(o *types.TypeName) bool { return released["type "+nameOf(o)] != "" })
	choose(func(o *types.TypeName) bool { return !o.IsAlias() })
	choose((*types.TypeName).IsAlias)
	return n
}

// defines reports whether o is the chosen name of its type.
func (n *names) defines(o *types.TypeName) bool { return n.chosen[denoted(o)] == o }

// hidden yields the spelled types that have no public name, including those that are spelled during the iteration.
func (n *names) hidden(yield func(*types.TypeName) bool) {
	for len(n.pending) > 0 && yield(n.pending[0]) {
		n.pending = n.pending[1:]
	}
}

// denoted returns the defined type of the module that a name stands for; nil if there is none. A generic alias stands
// for a type only if it passes on exactly its type parameters, in order.
func denoted(o *types.TypeName) *types.Named {
	t, ok := types.Unalias(o.Type()).(*types.Named)
	if !ok || !inModule(t.Obj()) || t.TypeParams().Len() != parametersOf(o).Len() {
		return nil
	}
	for i := range t.TypeArgs().Len() {
		if p, ok := t.TypeArgs().At(i).(*types.TypeParam); !ok || p.Index() != i {
			return nil
		}
	}
	return t.Origin()
}

func parametersOf(o *types.TypeName) *types.TypeParamList {
	if generic, ok := o.Type().(interface{ TypeParams() *types.TypeParamList }); ok {
		return generic.TypeParams()
	}
	return nil
}

func inModule(o types.Object) bool {
	return o.Pkg() != nil && strings.HasPrefix(o.Pkg().Path()+"/", Module+"/")
}

func nameOf(o types.Object) string {
	if o.Pkg() == nil {
		return o.Name()
	}
	return pathOf(o.Pkg()) + "." + o.Name()
}

func pathOf(p *types.Package) string {
	if p.Path() == Module {
		return p.Name()
	}
	return strings.TrimPrefix(p.Path(), Module+"/")
}

func (n *names) spell(t types.Type) string {
	switch t := types.Unalias(t).(type) {
	case *types.Basic:
		return types.Typ[t.Kind()].String() // byte is uint8
	case *types.Named:
		return n.named(t)
	case *types.TypeParam:
		return fmt.Sprintf("$%d", t.Index())
	case *types.Pointer:
		return "*" + n.spell(t.Elem())
	case *types.Slice:
		return "[]" + n.spell(t.Elem())
	case *types.Array:
		return fmt.Sprintf("[%d]%s", t.Len(), n.spell(t.Elem()))
	case *types.Map:
		return fmt.Sprintf("map[%s]%s", n.spell(t.Key()), n.spell(t.Elem()))
	case *types.Chan:
		return [...]string{types.SendRecv: "chan ", types.SendOnly: "chan<- ", types.RecvOnly: "<-chan "}[t.Dir()] + n.spell(t.Elem())
	case *types.Signature:
		return "func" + n.signature(t)
	case *types.Struct:
		return "struct{" + join(t.Fields(), "; ", func(f *types.Var) string { return f.Name() + " " + n.spell(f.Type()) }) + "}"
	case *types.Interface:
		return n.requirements(t)
	case *types.Union:
		return join(t.Terms(), " | ", n.term)
	default:
		return t.String()
	}
}

func (n *names) named(t *types.Named) string {
	name := n.chosen[t.Origin()]
	if name == nil {
		if name = t.Origin().Obj(); inModule(name) {
			n.chosen[t.Origin()] = name
			n.pending = append(n.pending, name)
		}
	}
	if t.TypeArgs().Len() == 0 {
		return nameOf(name)
	}
	return nameOf(name) + "[" + join(t.TypeArgs().Types(), ", ", n.spell) + "]"
}

func (n *names) term(t *types.Term) string {
	if t.Tilde() {
		return "~" + n.spell(t.Type())
	}
	return n.spell(t.Type())
}

// requirements spells an interface by all its methods, embedded or not, and by its restrictions of the type.
func (n *names) requirements(t *types.Interface) string {
	if t.Empty() {
		return "any"
	}
	var all []string
	for m := range t.Methods() {
		all = append(all, m.Name()+n.signature(m.Signature()))
	}
	for e := range t.EmbeddedTypes() {
		if inner, ok := e.Underlying().(*types.Interface); !ok || !inner.IsMethodSet() {
			all = append(all, n.spell(e))
		}
	}
	slices.Sort(all)
	return "interface{" + strings.Join(all, "; ") + "}"
}

func (n *names) signature(s *types.Signature) string {
	typeOf := func(v *types.Var) string { return n.spell(v.Type()) }
	text := n.constraints(s.TypeParams()) + "(" + join(s.Params().Variables(), ", ", typeOf)
	if s.Variadic() {
		text += "..."
	}
	if s.Results().Len() == 0 {
		return text + ")"
	}
	return text + ") (" + join(s.Results().Variables(), ", ", typeOf) + ")"
}

func (n *names) constraints(list *types.TypeParamList) string {
	if list.Len() == 0 {
		return ""
	}
	return "[" + join(list.TypeParams(), ", ", func(p *types.TypeParam) string { return n.spell(p.Constraint()) }) + "]"
}

func join[T any](items iter.Seq[T], between string, spell func(T) string) string {
	var all []string
	for item := range items {
		all = append(all, spell(item))
	}
	return strings.Join(all, between)
}
