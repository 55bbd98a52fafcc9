package step

import (
	"reflect"
	"slices"
	"strings"
	"sync"
)

// A key has one timer, and its state may have several parts that need it, such as hourly and daily windows. Each
// part sees only itself. So the engine tells it whether another part is in use; see [Host].Shared.

// Parts says where a type has parts: the states of package window that use the timer of their key.
type Parts struct {
	most   int // in one value; 2 stands for any larger number too
	isPart bool
	inner  []innerParts // the fields with parts, or the element
}

type innerParts struct {
	*Parts
	field int
}

var partsByType sync.Map //nolint:gochecknoglobals // a cache: the state of an inner turn has no constructor

// PartsOf gets a pointer to a state, which may be nil.
func PartsOf(state any) *Parts {
	t := reflect.TypeOf(state)
	found, isKnown := partsByType.Load(t)
	if !isKnown {
		found = findParts(t, map[reflect.Type]*Parts{})
		partsByType.Store(t, found)
	}
	return found.(*Parts)
}

func findParts(t reflect.Type, seen map[reflect.Type]*Parts) *Parts {
	if p, isSeen := seen[t]; isSeen {
		return p
	}
	seen[t] = &Parts{} // a type that refers to itself adds no parts by that
	p := &Parts{}
	include := func(of reflect.Type, field, times int) {
		if inner := findParts(of, seen); inner.most > 0 {
			p.inner = append(p.inner, innerParts{inner, field})
			p.most = min(p.most+times*inner.most, 2)
		}
	}
	switch kind := t.Kind(); {
	case isPart(t):
		p = &Parts{most: 1, isPart: true}
	case kind == reflect.Struct:
		for i := range t.NumField() {
			include(t.Field(i).Type, i, 1)
		}
	case kind == reflect.Pointer:
		include(t.Elem(), 0, 1)
	case kind == reflect.Map, kind == reflect.Slice, kind == reflect.Array:
		include(t.Elem(), 0, 2)
	}
	seen[t] = p
	return p
}

// isPart goes by names, since package window imports this package.
func isPart(t reflect.Type) bool {
	name, _, _ := strings.Cut(t.Name(), "[")
	return t.PkgPath() == "github.com/sheaf-go/sheaf/window" &&
		slices.Contains([]string{"Open", "Sides", "Ordered", "Expiring", "Timers"}, name)
}

// AreSeveral reports whether a state can have more than one part.
func (p *Parts) AreSeveral() bool { return p.most > 1 }

// UsesOther gets pointers to a state and to one of its parts, and reports whether another part is not empty.
func (p *Parts) UsesOther(state, own any) bool {
	return p.usesOther(reflect.ValueOf(state), reflect.ValueOf(own).Pointer())
}

func (p *Parts) usesOther(v reflect.Value, own uintptr) bool {
	switch {
	case p.isPart:
		return v.UnsafeAddr() != own && !isEmpty(v)
	case v.Kind() == reflect.Struct:
		return slices.ContainsFunc(p.inner, func(in innerParts) bool { return in.usesOther(v.Field(in.field), own) })
	case v.Kind() == reflect.Pointer:
		return !v.IsNil() && p.inner[0].usesOther(v.Elem(), own)
	}
	return v.Len() > 0 // a walk through a collection would make each event cost as much as all its parts
}
