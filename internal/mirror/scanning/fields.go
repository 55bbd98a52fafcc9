package scanning

import (
	"cmp"
	"database/sql"
	"reflect"
	"slices"
	"strings"
	"sync"

	"github.com/sheaf-go/sheaf/internal/codec"
	"github.com/sheaf-go/sheaf/internal/mirror/mapping"
)

// field is a place in a value that can take a column. It never changes.
type field struct {
	name    string // of its column
	loose   string // its names in Go, in lower case and without underscores
	goName  string // for errors
	path    []int  // nil for the whole value
	shadows bool   // a field that is embedded more deeply has the same name
	set     setter
}

// knownFields holds the fields of each type.
var knownFields sync.Map //nolint:gochecknoglobals // a cache: to find the fields takes longer than a small query

// fieldsOf returns the fields of a type in a new slice, the outermost first.
func fieldsOf(t reflect.Type) []*field {
	if known, has := knownFields.Load(t); has {
		return slices.Clone(known.([]*field)) //nolint:forcetypeassert // stored below
	}
	all := collect(t, field{goName: cmp.Or(t.Name(), t.String())}, nil)
	slices.SortStableFunc(all, func(a, b *field) int { return cmp.Compare(len(a.path), len(b.path)) })
	for i, f := range all {
		f.shadows = slices.ContainsFunc(all[i+1:], func(other *field) bool { return other.name == f.name })
	}
	knownFields.Store(t, all)
	return slices.Clone(all)
}

// collect returns the fields of the value at a place. The argument outer lists the structs around it.
func collect(t reflect.Type, at field, outer []reflect.Type) []*field {
	t = pointee(t)
	spreads := codec.SortOf(t) == codec.SortStruct && !slices.Contains(outer, t)

	// A struct with a method Scan takes one column. But a mirror has spread such a field of a kind, for
	// example a sql.NullString, over several, so it takes those too.
	var all []*field
	if !spreads || scansItself(t) {
		whole := at
		whole.name = strings.ToLower(mapping.LabelOf(at.name))
		whole.set = setterOf(t)
		all = append(all, &whole)
	}
	if !spreads {
		return all
	}
	for f := range t.Fields() {
		if !canSet(f) {
			continue
		}
		in := field{name: at.name, loose: at.loose, goName: at.goName + "." + f.Name}
		in.path = slices.Concat(at.path, f.Index)
		if !isEmbedded(f) {
			in.name = mapping.JoinLabel(at.name, storedName(f))
			in.loose += strings.ToLower(strings.ReplaceAll(f.Name, "_", ""))
		}
		all = append(all, collect(f.Type, in, append(outer, t))...)
	}
	return all
}

func pointee(t reflect.Type) reflect.Type {
	for t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	return t
}

func scansItself(t reflect.Type) bool {
	return reflect.PointerTo(t).Implements(reflect.TypeFor[sql.Scanner]())
}

func canSet(f reflect.StructField) bool {
	return f.IsExported() || f.Anonymous && f.Type.Kind() == reflect.Struct
}

// tagOf returns the stored name in the tag of a field, and the options.
func tagOf(f reflect.StructField) (name, options string) {
	name, options, _ = strings.Cut(cmp.Or(f.Tag.Get("cbor"), f.Tag.Get("json")), ",")
	return name, options
}

// isEmbedded reports whether the fields of a field count as those of the struct around it.
func isEmbedded(f reflect.StructField) bool {
	name, _ := tagOf(f)
	return f.Anonymous && name == "" && codec.SortOf(pointee(f.Type)) == codec.SortStruct
}

func storedName(f reflect.StructField) string {
	name, options := tagOf(f)
	switch {
	case strings.Contains(options, "keyasint"):
		return codec.NameInJSON(f)
	case name == "-" && options == "": // a row of a query may keep a column out of its own JSON
		return f.Name
	}
	return cmp.Or(name, f.Name)
}

// in returns the field's place in a value, and makes the pointers that lead to it.
func (f *field) in(v reflect.Value) reflect.Value {
	for _, i := range f.path {
		v = allocate(v).Field(i)
	}
	return allocate(v)
}

// allocate follows pointers, and sets those that are nil.
func allocate(v reflect.Value) reflect.Value {
	for ; v.Kind() == reflect.Pointer; v = v.Elem() {
		if v.IsNil() {
			v.Set(reflect.New(v.Type().Elem()))
		}
	}
	return v
}

// knownMembers holds the members of each struct.
var knownMembers sync.Map //nolint:gochecknoglobals // a cache, like knownFields

// membersOfType returns the fields that a struct has in JSON, the outermost first.
func membersOfType(t reflect.Type) []field {
	if known, has := knownMembers.Load(t); has {
		return known.([]field) //nolint:forcetypeassert // stored below
	}
	all := collectMembers(t, nil, nil)
	slices.SortStableFunc(all, func(a, b field) int { return cmp.Compare(len(a.path), len(b.path)) })
	knownMembers.Store(t, all)
	return all
}

func collectMembers(t reflect.Type, path []int, outer []reflect.Type) (all []field) {
	for f := range t.Fields() {
		switch inner := slices.Concat(path, f.Index); {
		case !canSet(f) || f.Tag.Get("json") == "-":
		case !isEmbedded(f):
			all = append(all, field{name: codec.NameInJSON(f), path: inner})
		case !slices.Contains(outer, t):
			all = append(all, collectMembers(pointee(f.Type), inner, append(outer, t))...)
		}
	}
	return all
}
