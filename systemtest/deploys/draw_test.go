//go:build slow

package deploys_test

import (
	"fmt"
	"math"
	"math/rand/v2"
	"reflect"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/internal/codec"
)

// change is one type in two releases.
type change struct{ older, newer reflect.Type }

func (c change) String() string { return fmt.Sprintf("\nfrom %v\nto %v\n", c.older, c.newer) }

func (c change) inside(outer func(reflect.Type) reflect.Type) change {
	return change{outer(c.older), outer(c.newer)}
}

func changeOf[Older, Newer any]() change {
	return change{reflect.TypeFor[Older](), reflect.TypeFor[Newer]()}
}

// Package reflect cannot make types that contain themselves.
type (
	chain1 struct{ Next *chain1 }
	chain2 struct {
		Next *chain2
		New  string
	}
	tree1 struct{ Kids []tree1 }
	tree2 struct {
		Kids []tree2
		New  string
	}
	keepingTree struct {
		sheaf.Unknown
		Kids []keepingTree
	}
)

// dice draws types and values.
type dice struct{ *rand.Rand }

func newDice(seed int) dice { return dice{rand.New(rand.NewPCG(uint64(seed), 0))} }

func (d dice) oneIn(n int) bool { return d.IntN(n) == 0 }

// state draws the state of an entity, or of a plain app.
func (d dice) state() change {
	if d.oneIn(3) {
		return d.structure(2)
	}
	return d.structure(3).inside(func(kind reflect.Type) reflect.Type {
		return reflect.StructOf([]reflect.StructField{
			{Name: "Of", Type: reflect.StructOf([]reflect.StructField{{Name: "Kind", Type: reflect.PointerTo(kind)}})},
			{Name: "Format", Type: reflect.TypeFor[codec.Format]()},
			{Name: "Kept", Type: reflect.TypeFor[*codec.Kept](), Tag: `cbor:"-"`},
		})
	})
}

func (d dice) value(depth int) change {
	if depth == 0 {
		return d.leaf()
	}
	switch d.IntN(8) {
	case 0:
		return d.structure(depth - 1).inside(reflect.PointerTo)
	case 1:
		return d.value(depth - 1).inside(reflect.SliceOf)
	case 2:
		return d.value(depth - 1).inside(func(t reflect.Type) reflect.Type { return reflect.ArrayOf(2, t) })
	case 3:
		key := reflect.TypeFor[string]()
		return d.value(depth - 1).inside(func(t reflect.Type) reflect.Type { return reflect.MapOf(key, t) })
	case 4, 5:
		return d.structure(depth - 1)
	}
	return d.leaf()
}

func (d dice) leaf() change {
	all := []change{
		changeOf[int16, int16](), changeOf[string, string](), changeOf[*int16, *int16](),
		changeOf[time.Time, time.Time](), changeOf[[]string, []string](),
	}
	if d.oneIn(6) {
		all = []change{
			changeOf[int32, int64](), changeOf[float32, float64](), changeOf[[1]string, [2]string](),
			changeOf[chain1, chain2](), changeOf[tree1, tree2](), changeOf[keepingTree, tree2](),
			changeOf[map[struct{ A string }]string, map[struct{ A, B string }]string](),
			changeOf[struct{ Pin string }, struct{ Pin, PIN string }](),
		}
	}
	return all[d.IntN(len(all))]
}

func (d dice) structure(depth int) change {
	var older, newer []reflect.StructField
	add := func(f reflect.StructField, c change, isNew bool) {
		if f.Type = c.older; !isNew {
			older = append(older, f)
		}
		f.Type = c.newer
		newer = append(newer, f)
	}
	for i := range 1 + d.IntN(3) {
		tags := []string{"", "", ",omitzero", fmt.Sprint(i, ",keyasint"), fmt.Sprint("a.b[", i)}
		tag := reflect.StructTag(fmt.Sprintf("cbor:%q", tags[d.IntN(len(tags))]))
		add(reflect.StructField{Name: fmt.Sprint("F", i), Tag: tag}, d.value(depth), d.oneIn(4))
	}
	if d.oneIn(2) {
		add(reflect.StructField{Name: "Rest"}, changeOf[sheaf.Unknown, sheaf.Unknown](), d.oneIn(4))
	}
	if d.oneIn(15) {
		add(reflect.StructField{Name: "_", PkgPath: "p", Tag: `cbor:",toarray"`}, changeOf[struct{}, struct{}](), false)
	}
	return change{reflect.StructOf(older), reflect.StructOf(newer)}
}

// fill sets all parts of a value, with numbers that need their width. With gaps it leaves some zero.
func (d dice) fill(v reflect.Value, gaps bool, depth int) {
	switch t := v.Type(); {
	case !v.CanSet() || depth > 14 || gaps && d.oneIn(6) || t == reflect.TypeFor[*codec.Kept]():
	case t == reflect.TypeFor[time.Time]():
		v.Set(reflect.ValueOf(time.Unix(d.Int64N(1e9), 0).UTC()))
	case v.CanInt():
		v.SetInt(1<<(t.Bits()-2) + d.Int64N(100))
	case v.CanFloat():
		v.SetFloat(math.Pi)
	case t.Kind() == reflect.String:
		v.SetString(fmt.Sprint(d.Uint32()))
	case t.Kind() == reflect.Pointer:
		v.Set(reflect.New(t.Elem()))
		d.fill(v.Elem(), gaps, depth+1)
	case t.Kind() == reflect.Map:
		v.Set(reflect.MakeMap(t))
		for range 2 {
			key, value := reflect.New(t.Key()).Elem(), reflect.New(t.Elem()).Elem()
			d.fill(key, gaps, depth+1)
			d.fill(value, gaps, depth+1)
			v.SetMapIndex(key, value)
		}
	case t.Kind() == reflect.Struct:
		for _, field := range v.Fields() {
			d.fill(field, gaps, depth+1)
		}
	case t.Kind() == reflect.Slice:
		v.Set(reflect.MakeSlice(t, 2, 2))
		fallthrough
	case t.Kind() == reflect.Array:
		for i := range v.Len() {
			d.fill(v.Index(i), gaps, depth+1)
		}
	}
}

// edit changes what the older type knows of a value of either release: it clears texts, and swaps the
// elements of lists.
func edit(v reflect.Value, older reflect.Type) {
	switch kind := v.Kind(); {
	case !v.CanSet() || older == reflect.TypeFor[*codec.Kept]():
	case kind == reflect.String:
		v.SetZero()
	case kind == reflect.Pointer:
		edit(v.Elem(), older.Elem())
	case kind == reflect.Slice && v.Len() == 2:
		edit(v.Index(0), older.Elem())
		reflect.Swapper(v.Interface())(0, 1)
	case kind == reflect.Struct:
		for f := range older.Fields() {
			edit(v.FieldByName(f.Name), f.Type)
		}
	}
}
