package surface

import (
	"fmt"
	"go/types"
	"reflect"
	"slices"
	"strings"
)

// API lists the exported names of packages, and the fields and methods of every type of the module that these names
// lead to. Types have the names that they have in released, which may be nil.
func API(packages []*types.Package, released Facts) Facts {
	var exported []types.Object
	l := lister{facts: Facts{}}
	for _, p := range packages {
		for _, name := range p.Scope().Names() {
			if o := p.Scope().Lookup(name); o.Exported() {
				exported = append(exported, o)
			}
		}
		l.facts["package "+pathOf(p)] = p.Name()
	}
	l.names = newNames(exported, released)
	for _, o := range exported {
		l.object(o)
	}
	for hidden := range l.names.hidden {
		l.definition(hidden)
	}
	return l.facts
}

// lister collects the facts of an API.
type lister struct {
	facts Facts
	names *names
}

func (l lister) object(o types.Object) {
	name := nameOf(o)
	switch o := o.(type) {
	case *types.Const:
		l.facts["const "+name] = l.names.spell(o.Type())
		if name != "actors.WireFormat" { // names the newest format, so it rises by design
			l.facts["const "+name] += " = " + o.Val().ExactString()
		}
	case *types.Var:
		l.facts["var "+name] = l.names.spell(o.Type())
	case *types.Func:
		l.facts["func "+name] = l.names.signature(o.Signature())
	case *types.TypeName:
		if l.names.defines(o) {
			l.definition(o)
			return
		}
		l.facts["alias "+name] = strings.TrimSpace(l.names.constraints(parametersOf(o)) + " " + l.names.spell(o.Type()))
	}
}

// definition lists a type with its fields and methods.
func (l lister) definition(o *types.TypeName) {
	name, t := nameOf(o), denoted(o)
	var kind string
	switch u := t.Underlying().(type) {
	case *types.Struct:
		kind = "struct"
		l.fields(name, t, u)
		if isComparable(u) {
			l.facts["comparable "+name] = ""
		}
		if showsAllFields(u) {
			l.facts["only exported fields "+name] = ""
		}
	case *types.Interface:
		kind = "interface"
		if !isSealed(u) { // a new method would break the implementations of users
			l.facts["requirements "+name] = l.names.spell(u)
		}
	default:
		kind = l.names.spell(u)
	}
	l.facts["type "+name] = strings.TrimSpace(l.names.constraints(parametersOf(o)) + " " + kind)
	l.methods(name, t)
	l.methods("(*"+name+")", types.NewPointer(t))
}

func (l lister) methods(receiver string, t types.Type) {
	for m := range types.NewMethodSet(t).Methods() {
		if f, ok := m.Obj().(*types.Func); ok && f.Exported() {
			l.facts["method "+receiver+"."+f.Name()] = l.names.signature(f.Signature())
		}
	}
}

// fields lists the fields of t. Promoted fields are listed apart, since a literal cannot set them.
func (l lister) fields(name string, t *types.Named, s *types.Struct) {
	for _, field := range fieldNames(s, nil) {
		o, index, _ := types.LookupFieldOrMethod(t, true, nil, field)
		if _, ok := o.(*types.Var); !ok { // ambiguous, or hidden by a method
			continue
		}
		subject, description := "field "+name+"."+field, l.names.spell(o.Type())
		if len(index) > 1 {
			subject = "promoted " + subject
		} else if tag, ok := reflect.StructTag(s.Tag(index[0])).Lookup("json"); ok {
			description += fmt.Sprintf(" json:%q", tag)
		}
		l.facts[subject] = description
	}
}

// fieldNames returns the exported fields of s and of the structs that it embeds. Outer lists the structs that embed s.
func fieldNames(s *types.Struct, outer []*types.Struct) []string {
	if slices.Contains(outer, s) {
		return nil
	}
	var all []string
	for f := range s.Fields() {
		if f.Exported() {
			all = append(all, f.Name())
		}
		t := f.Type().Underlying()
		if p, ok := t.(*types.Pointer); ok {
			t = p.Elem().Underlying()
		}
		if inner, ok := t.(*types.Struct); ok && f.Embedded() {
			all = append(all, fieldNames(inner, append(outer, s))...)
		}
	}
	return all
}

// isSealed reports whether only its own package can implement an interface.
func isSealed(i *types.Interface) bool {
	return slices.ContainsFunc(slices.Collect(i.Methods()), func(m *types.Func) bool { return !m.Exported() })
}

// isComparable reports whether == compiles for t, given comparable type arguments.
func isComparable(t types.Type) bool {
	switch u := t.Underlying().(type) {
	case *types.Struct:
		return !slices.ContainsFunc(slices.Collect(u.Fields()), func(f *types.Var) bool { return !isComparable(f.Type()) })
	case *types.Array:
		return isComparable(u.Elem())
	case *types.Slice, *types.Map, *types.Signature:
		return false
	}
	return true
}

// showsAllFields reports whether package cmp can compare the zero value of t without options. It
// panics at a field that is not exported, unless a type on the way there has the method Equal.
func showsAllFields(t types.Type) bool {
	if named, is := types.Unalias(t).(*types.Named); is {
		for m := range named.Methods() {
			if m.Name() == "Equal" {
				return true
			}
		}
	}
	switch u := t.Underlying().(type) {
	case *types.Struct:
		hides := func(f *types.Var) bool { return !f.Exported() || !showsAllFields(f.Type()) }
		return !slices.ContainsFunc(slices.Collect(u.Fields()), hides)
	case *types.Array:
		return showsAllFields(u.Elem())
	}
	return true
}
