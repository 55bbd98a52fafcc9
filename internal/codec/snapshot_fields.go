package codec

import (
	"bytes"
	"reflect"
	"sync"
	"time"
	"unsafe"
)

// kindFields are the fields in the own memory of a kind that a [Snapshot] can read without the codec.
type kindFields struct {
	scalars  []extent
	copyable []*copyable
}

type extent struct{ offset, size uintptr }

// copyable is a field with a string, or with a slice or a map of values (see [isValue]).
type copyable struct {
	typ    reflect.Type
	isMap  bool
	offset uintptr
	least  int       // length from which it is large
	idle   sync.Pool // of *fieldCopy
}

func (k *kindFields) add(t reflect.Type, offset uintptr) {
	addCopyable := func(each uintptr) {
		f := &copyable{typ: t, isMap: t.Kind() == reflect.Map, offset: offset}
		f.least = 1 + largeBytes/max(1, int(each))
		k.copyable = append(k.copyable, f)
	}
	switch kind := t.Kind(); {
	case isPlainStruct(t):
		for f := range t.Fields() {
			k.add(f.Type, offset+f.Offset)
		}
	case ownClasses(t) != 0:
	case kind == reflect.String:
		addCopyable(1)
	case kind == reflect.Slice && isValue(t.Elem()):
		addCopyable(t.Elem().Size())
	case kind == reflect.Map && isFlat(t.Key()) && isValue(t.Elem()):
		addCopyable(t.Key().Size() + t.Elem().Size())
	case scalarPlan(kind) != nil:
		k.scalars = append(k.scalars, extent{offset, t.Size()})
	}
}

func isTime(t reflect.Type) bool { return t == reflect.TypeFor[time.Time]() }

// isPlainStruct reports whether a type is stored field by field.
func isPlainStruct(t reflect.Type) bool {
	return t.Kind() == reflect.Struct && !isTime(t) && ownClasses(t) == 0 && !isMessage(reflect.PointerTo(t))
}

// isValue reports whether an assignment copies all that can change of a type.
func isValue(t reflect.Type) bool {
	switch {
	case t.Kind() == reflect.Array: // such as a UUID
		return isValue(t.Elem())
	case isPlainStruct(t):
		for f := range t.Fields() {
			if !isValue(f.Type) {
				return false
			}
		}
		return true
	}
	return isTime(t) || scalarPlan(t.Kind()) != nil
}

// isLarge runs for every turn, so it uses no reflection.
func (f *copyable) isLarge(kind unsafe.Pointer) bool {
	at := unsafe.Add(kind, f.offset)
	if f.isMap {
		return len(*(*map[int]int)(at)) >= f.least // the length does not depend on the types
	}
	return len(*(*string)(at)) >= f.least // a slice begins as a string does
}

func (f *copyable) in(kind unsafe.Pointer) reflect.Value {
	return reflect.NewAt(f.typ, unsafe.Add(kind, f.offset)).Elem()
}

// fieldCopy holds a large field as it was. A map is kept as two slices, which need no hashing.
type fieldCopy struct {
	*copyable
	keys, values reflect.Value
	aside        reflect.Value // the field itself, while the rest is encoded
	isAside      bool
}

func (f *copyable) newCopy() *fieldCopy {
	c := &fieldCopy{copyable: f, values: reflect.New(f.typ).Elem(), aside: reflect.New(f.typ).Elem()}
	if f.isMap {
		c.keys = reflect.New(reflect.SliceOf(f.typ.Key())).Elem()
		c.values = reflect.New(reflect.SliceOf(f.typ.Elem())).Elem()
	}
	return c
}

func (f *copyable) copy(kind unsafe.Pointer) *fieldCopy {
	c, reused := f.idle.Get().(*fieldCopy)
	if !reused {
		c = f.newCopy()
	}
	switch field := f.in(kind); field.Kind() {
	case reflect.String:
		c.values.Set(field)
	case reflect.Slice:
		resize(c.values, field.Len())
		reflect.Copy(c.values, field)
	default:
		resize(c.keys, field.Len())
		resize(c.values, field.Len())
		entry := field.MapRange()
		for i := 0; entry.Next(); i++ {
			c.keys.Index(i).SetIterKey(entry)
			c.values.Index(i).SetIterValue(entry)
		}
	}
	return c
}

func resize(slice reflect.Value, n int) {
	slice.SetLen(0)
	slice.Grow(n)
	slice.SetLen(n)
}

// swap moves the field aside and leaves zero, or moves it back.
func (c *fieldCopy) swap(kind unsafe.Pointer) {
	from, to := c.in(kind), c.aside
	if c.isAside {
		from, to = to, from
	}
	to.Set(from)
	from.SetZero()
	c.isAside = !c.isAside
}

// matches reports whether the field is as it was.
func (c *fieldCopy) matches(kind unsafe.Pointer) bool {
	field, n := c.in(kind), c.values.Len()
	switch {
	case field.Len() != n:
		return false
	case field.Kind() == reflect.String:
		return field.String() == c.values.String()
	case field.Kind() == reflect.Slice:
		return sameValues(c.typ.Elem(), field.UnsafePointer(), c.values.UnsafePointer(), uintptr(n))
	}
	now := reflect.New(c.typ.Elem()).Elem() // a value in a map has no address
	for i := range n {
		found := field.MapIndex(c.keys.Index(i))
		if !found.IsValid() {
			return false
		}
		now.Set(found)
		if !sameValue(now, c.values.Index(i)) {
			return false
		}
	}
	return true
}

// restore sets the field, which is zero. That shares no mutable memory with the copy, which is used again.
func (c *fieldCopy) restore(kind unsafe.Pointer) {
	switch field, n := c.in(kind), c.values.Len(); field.Kind() {
	case reflect.String:
		field.Set(c.values)
	case reflect.Slice:
		resize(field, n)
		reflect.Copy(field, c.values)
	default:
		field.Set(reflect.MakeMapWithSize(c.typ, n))
		for i := range n {
			field.SetMapIndex(c.keys.Index(i), c.values.Index(i))
		}
	}
}

func memory(at unsafe.Pointer, size uintptr) []byte { return unsafe.Slice((*byte)(at), size) }

// sameValues compares two runs of n values. It halves them until their memory is equal, so only the
// values that were written are looked into.
func sameValues(t reflect.Type, a, b unsafe.Pointer, n uintptr) bool {
	switch {
	case bytes.Equal(memory(a, n*t.Size()), memory(b, n*t.Size())):
		return true
	case n == 1:
		return sameValue(reflect.NewAt(t, a).Elem(), reflect.NewAt(t, b).Elem())
	}
	half := n / 2 * t.Size()
	return sameValues(t, a, b, n/2) && sameValues(t, unsafe.Add(a, half), unsafe.Add(b, half), n-n/2)
}

// sameValue compares two addressable values as the codec would: -0.0 is not 0, and a time is its
// instant, its offset and the name of its zone.
func sameValue(x, y reflect.Value) bool {
	t, a, b := x.Type(), unsafe.Pointer(x.UnsafeAddr()), unsafe.Pointer(y.UnsafeAddr())
	switch {
	case bytes.Equal(memory(a, t.Size()), memory(b, t.Size())):
		return true
	case isTime(t):
		return sameMoment(*(*time.Time)(a), *(*time.Time)(b))
	case t.Kind() == reflect.Array:
		return sameValues(t.Elem(), a, b, uintptr(t.Len()))
	case t.Kind() == reflect.Struct:
		for i := range t.NumField() {
			if !sameValue(x.Field(i), y.Field(i)) {
				return false
			}
		}
		return true
	}
	return t.Kind() == reflect.String && x.String() == y.String()
}

func sameMoment(a, b time.Time) bool {
	_, offsetA := a.Zone()
	_, offsetB := b.Zone()
	sameInstant := a.Round(0).Equal(b) // without the monotonic clock, which is not stored
	return sameInstant && offsetA == offsetB && zoneName(a) == zoneName(b)
}
