package codec

import (
	"bytes"
	"reflect"
	"slices"
	"unsafe"
)

// structure returns the plan of a struct, or nil if package cbor is needed.
func (p *planner) structure(t reflect.Type, s style) plan {
	l := layoutOf(t)
	if l.odd {
		return nil
	}
	fields := p.fields(l, s)
	if l.asArray {
		return newTuple(fields)
	}
	if offset, has := unknownIn(t); has && !p.lib.forgetful {
		return &keeping{newNamed(fields), offset, l.members}
	}
	return newNamed(fields)
}

// newNamed returns the plan of a struct that is stored as a map.
func newNamed(fields optionalFields) plan {
	slices.SortFunc(fields, func(a, b optionalField) int { return bytes.Compare(a.key, b.key) })
	mayBeAbsent := func(f optionalField) bool { return f.absent != nil }
	if len(fields) == 0 || slices.ContainsFunc(fields, mayBeAbsent) {
		return &fields
	}
	return newStructure(cborMap, fields)
}

// fields plans the members of a struct. A field is left out only if it is the zero value, which is
// what a decoder makes of a missing field.
func (p *planner) fields(l layout, s style) optionalFields {
	fields := make(optionalFields, len(l.members))
	shown := map[*embedding]bool{} // embedded pointers that write a field whenever they are set
	for i, m := range l.members {
		fields[i] = optionalField{key: m.key, offset: m.offset, plan: p.plan(m.field.Type, s)}
		if s.sparse || p.lib.omitsZero(m) {
			fields[i].absent = zeroTest(m.field.Type)
		} else {
			shown[m.via] = true
		}
	}
	for i, m := range l.members {
		if m.via != nil && !shown[m.via] {
			fields[i].absent = absentUnlessAllAre(m)
			shown[m.via] = true
		}
		for e := m.via; e != nil; e = e.via {
			fields[i] = fields[i].through(e)
		}
	}
	return fields
}

// absentUnlessAllAre returns the test for the first field at an embedded pointer whose fields may
// all be left out. A pointer to a zero struct writes that field, or it would come back as nil.
func absentUnlessAllAre(m member) test {
	isZero, allAreZero := zeroTest(m.field.Type), zeroTest(m.via.to)
	return func(at unsafe.Pointer) bool {
		return isZero(at) && !allAreZero(unsafe.Add(at, -int(m.offset)))
	}
}

// newTuple returns the plan of a struct with the option toarray, which has all fields and no names.
func newTuple(fields optionalFields) plan {
	if len(fields) == 0 {
		return &array{}
	}
	for i := range fields {
		fields[i].key = nil
	}
	return newStructure(cborArray, fields)
}

// newStructure returns the plan that writes all of at least one field.
func newStructure(major byte, fields optionalFields) plan {
	s := make(structure, len(fields))
	for i, f := range fields {
		s[i] = field{front: f.key, offset: f.offset, plan: f.plan}
	}
	s[0].front = append(appendHead(nil, major, uint64(len(s))), s[0].front...)
	for i := range s {
		s[i].shorten()
	}
	return &s
}
