package codec

import (
	"fmt"
	"reflect"
	"time"
	"unsafe"
)

const (
	// maxNesting is the largest number of structs, lists and maps inside each other that package cbor can decode.
	maxNesting = 1<<16 - 1
	// maxSteps bounds the stack also where pointers, interfaces and embedded structs follow each other, which add no nesting.
	maxSteps = 8 * maxNesting
	// untrackedSteps is the depth at which the search for a cycle begins, so that usual values need no memory for it.
	untrackedSteps = 128
)

var errTooDeep = fmt.Errorf("the value is nested more than %d levels deep: keep a long chain in a slice", maxNesting)

// inspection walks through one value before it is encoded.
type inspection struct {
	path      map[reference]bool // references that lead to the current place, beyond untrackedSteps
	movesTime bool               // the value has a time that needs wholeMinutes
}

// reference identifies a pointer, a slice or a map.
type reference struct {
	typ reflect.Type
	to  unsafe.Pointer
	len int
}

// value returns an error if v has a cycle or is surely too deep. The value is inside of so many levels of the encoding, and so many
// steps of the walk.
func (in *inspection) value(v reflect.Value, tree *riskTree, levels, steps int) error {
	switch kind := v.Kind(); {
	case tree.isTime && v.CanInterface():
		t, _ := reflect.TypeAssert[time.Time](v)
		in.movesTime = in.movesTime || offsetHasSeconds(t)
		return nil
	case kind == reflect.Interface && !v.IsNil():
		return in.value(v.Elem(), risksOf(v.Elem().Type()), levels, steps+1)
	case len(tree.parts) == 0:
		return nil
	case steps > maxSteps:
		return errTooDeep
	case kind == reflect.Struct || kind == reflect.Array:
		return in.parts(v, tree, levels, steps+1)
	case v.IsNil() || kind != reflect.Pointer && v.Len() == 0:
		return nil
	case levels > maxNesting: // checked only here, since empty structs may be omitted
		return errTooDeep
	case steps > untrackedSteps:
		return in.tracked(v, tree, levels, steps+1)
	}
	return in.parts(v, tree, levels, steps+1)
}

// tracked inspects the parts of a reference, unless it is a part of itself.
func (in *inspection) tracked(v reflect.Value, tree *riskTree, levels, steps int) error {
	ref := reference{typ: v.Type(), to: v.UnsafePointer()}
	if v.Kind() == reflect.Slice {
		ref.len = v.Len()
	}
	if in.path[ref] {
		return fmt.Errorf("the value has a cycle through %v: refer back by a key or an index", ref.typ)
	}
	if in.path == nil {
		in.path = map[reference]bool{}
	}
	in.path[ref] = true
	err := in.parts(v, tree, levels, steps)
	delete(in.path, ref)
	return err
}

func (in *inspection) parts(v reflect.Value, tree *riskTree, levels, steps int) (err error) {
	for i := 0; i < len(tree.parts) && err == nil; i++ {
		switch p := &tree.parts[i]; {
		case v.Kind() == reflect.Pointer:
			err = in.value(v.Elem(), p.tree, levels, steps)
		case p.embedded:
			err = in.value(v.Field(p.field), p.tree, levels, steps)
		case v.Kind() == reflect.Struct:
			err = in.value(v.Field(p.field), p.tree, levels+1, steps)
		case v.Kind() == reflect.Map:
			err = in.entries(v, p, levels+1, steps)
		default:
			for j := 0; j < v.Len() && err == nil; j++ {
				err = in.value(v.Index(j), p.tree, levels+1, steps)
			}
		}
	}
	return err
}

// entries inspects the keys or the values of a map.
func (in *inspection) entries(m reflect.Value, p *part, levels, steps int) (err error) {
	v := reflect.New(p.typ).Elem()
	for i := m.MapRange(); err == nil && i.Next(); {
		if p.isKey {
			v.SetIterKey(i)
		} else {
			v.SetIterValue(i)
		}
		err = in.value(v, p.tree, levels, steps)
	}
	return err
}
