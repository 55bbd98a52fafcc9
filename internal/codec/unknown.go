package codec

import (
	"reflect"
	"slices"
	"unsafe"
)

// Unknown holds the stored fields that the struct around it lacks. It is not stored itself.
type Unknown struct {
	pairs string // encoded names and values; immutable, so copies of the struct may share them
}

// kindKeeping marks a struct with an [Unknown], in a second line for its path. That sorts before the
// line with "struct", and of two lines every release compares only the last. So to add or to remove
// the field changes no type.
const kindKeeping = "keeps unknown fields"

func isUnknown(t reflect.Type) bool { return t == reflect.TypeFor[Unknown]() }

// offsetOf returns the place of the first field of some type that a struct itself declares.
func offsetOf(t, field reflect.Type) (offset uintptr, has bool) {
	if t.Kind() != reflect.Struct {
		return 0, false
	}
	for f := range t.Fields() {
		if f.Type == field && f.Name != "_" {
			return f.Offset, true
		}
	}
	return 0, false
}

func unknownIn(t reflect.Type) (offset uintptr, has bool) {
	return offsetOf(t, reflect.TypeFor[Unknown]())
}

// holdsUnknown reports whether a type or a stored part of it has an [Unknown].
func holdsUnknown(t reflect.Type) bool { return leadsToUnknown(t, map[reflect.Type]bool{}) }

func leadsToUnknown(t reflect.Type, seen map[reflect.Type]bool) bool {
	if seen[t] || ownClasses(t) != 0 {
		return false
	}
	seen[t] = true
	_, has := unknownIn(t)
	_, parts := ownRisks(t)
	return has || slices.ContainsFunc(parts, func(p part) bool { return leadsToUnknown(p.typ, seen) })
}

// keeping is the plan of a struct with an [Unknown]. A [mixedReader] fills that where the plan gives up.
type keeping struct {
	plan
	offset  uintptr
	members []member
}

func (p *keeping) append(dst []byte, at unsafe.Pointer) ([]byte, error) {
	out, err := p.plan.append(dst, at)
	unknown := (*Unknown)(unsafe.Add(at, p.offset))
	if err != nil || unknown.pairs == "" {
		return out, err
	}
	all, _ := entriesOf(out[len(dst):])
	for key, value := range cutEntries([]byte(unknown.pairs)) {
		// The program may have copied the Unknown from a struct of another type.
		if !slices.ContainsFunc(p.members, func(m member) bool { return string(m.key) == key }) {
			all[key] = value
		}
	}
	return append(out[:len(dst)], all.encode()...), nil
}

// Forget drops the unknown fields of the value at a pointer, if its codec is a [CBOR]. It follows a
// migration, for which such a field is one that the release has removed.
func Forget(codec, v any) error {
	ours, is := codec.(anyCBOR)
	if !is {
		return nil
	}
	c, value := ours.untyped(), reflect.ValueOf(v)
	if c.keeps {
		*c.keptIn(value.UnsafePointer()) = nil
	}
	if c.forgetful == nil {
		return nil
	}
	known, err := c.forgetful().append(nil, value.UnsafePointer())
	if err != nil {
		return err
	}
	value.Elem().SetZero()
	return c.decode(known, value.UnsafePointer())
}

// anyCBOR is a [CBOR] of any type.
type anyCBOR interface{ untyped() *typeCodec }

func (c *CBOR[T]) untyped() *typeCodec { return &c.of }

// NewForgetful is [New] for a reader that writes nothing back, and so keeps no unknown field.
func NewForgetful[T any]() *CBOR[T] {
	return &CBOR[T]{of: newTypeCodec(reflect.TypeFor[T](), options{forgetful: true})}
}
