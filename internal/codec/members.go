package codec

import (
	"bytes"
	"cmp"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"unsafe"
)

// member is a field that package cbor stores of a struct, or of a struct that it embeds.
type member struct {
	field   reflect.StructField
	name    string   // stored name
	key     []byte   // encoded name; nil if it should be a number and is none
	options []string // of its tag
	tagged  bool
	depth   int        // number of embedded structs around it
	via     *embedding // innermost embedded pointer that leads to it, or nil
	offset  uintptr    // from where via points, or else from the start of the struct
}

// embedding is an embedded pointer to a struct.
type embedding struct {
	to     reflect.Type
	via    *embedding // as of a member
	offset uintptr
}

// layout is how package cbor stores a struct.
type layout struct {
	members []member // in the order of their declaration
	asArray bool
	odd     bool // package cbor refuses some or all values of the struct
}

func layoutOf(t reflect.Type) layout {
	blank, _ := t.FieldByName("_")
	options := strings.Split(blank.Tag.Get("cbor"), ",")[1:]
	l := layout{
		asArray: slices.Contains(options, "toarray"),
		odd:     slices.Contains(options, "toindefarray"),
	}
	l.collect([]reflect.Type{t}, nil, 0)
	all := l.members
	l.members = nil
	for i := range all {
		if !isShadowed(all, i) {
			l.members = append(l.members, all[i])
		}
	}
	return l
}

// collect adds the fields of the last of some structs, each of which embeds the next.
func (l *layout) collect(structs []reflect.Type, via *embedding, offset uintptr) {
	for f := range structs[len(structs)-1].Fields() {
		tag := cmp.Or(f.Tag.Get("cbor"), f.Tag.Get("json"))
		inner := pointee(f.Type)
		embedded := f.Anonymous && inner.Kind() == reflect.Struct
		if tag == "-" || !f.IsExported() && !embedded || isUnknown(f.Type) {
			continue
		}
		if !f.IsExported() && f.Type != inner {
			l.odd = true // the decoder cannot set the pointer
		}
		words := strings.Split(tag, ",")
		switch {
		case !embedded || words[0] != "":
			m := member{
				field: f, name: cmp.Or(words[0], f.Name), options: words[1:], tagged: tag != "",
				depth: len(structs) - 1, via: via, offset: offset + f.Offset,
			}
			m.key = m.encodedName()
			l.odd = l.odd || m.key == nil
			l.members = append(l.members, m)
		case slices.Contains(structs, inner): // embedded in itself, and not stored
		case f.Type == inner:
			l.collect(append(structs, inner), via, offset+f.Offset)
		default:
			l.collect(append(structs, inner), &embedding{inner, via, offset + f.Offset}, 0)
		}
	}
}

func (m *member) encodedName() []byte {
	if !slices.Contains(m.options, "keyasint") {
		return appendString(nil, cborText, m.name)
	}
	n, err := strconv.Atoi(m.name)
	if err != nil {
		return nil
	}
	key, _ := signed[int]{}.append(nil, unsafe.Pointer(&n))
	return key
}

// isShadowed reports whether a member loses its name to another. As in package json, the one that
// is embedded less deeply wins, then the one with a tag, and in a tie both lose.
func isShadowed(all []member, i int) bool {
	m := &all[i]
	for j := range all {
		other := &all[j]
		if j == i || !bytes.Equal(other.key, m.key) || other.depth > m.depth {
			continue
		}
		if other.depth < m.depth || other.tagged || !m.tagged {
			return true
		}
	}
	return false
}
