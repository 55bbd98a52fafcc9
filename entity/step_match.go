package entity

import (
	"bytes"
	"encoding/binary"
	"math"
	"reflect"
	"slices"
	"strings"

	"github.com/zeebo/xxh3"
)

// A step is known by its receiver, its type and its fields, and not by its place in the method. So a
// fan-out may range over a map. Equal steps are taken in their order.

// takeStored returns the index in the schedule of the step that an earlier run has started for x, or
// [nothing]. It returns each only once.
func (t *Turn) takeStored(x *newStep, of *valueType) int {
	s := t.steps
	at := slices.IndexFunc(s.left, func(i int) bool {
		p := &t.schedule[i]
		return x.isLike(p) && bytes.Equal(p.Body, x.Body)
	})
	if at < 0 && of != nil {
		at = t.closestStored(x, of)
	}
	if at < 0 {
		return nothing
	}
	index := s.left[at]
	copy(s.left[1:], s.left[:at]) // usually it is the first
	s.left = s.left[1:]
	return index
}

// isLike reports whether a stored step has the same receiver and type.
func (x *newStep) isLike(p *Pending) bool {
	return p.Name == x.Name && x.calls == (p.Call != "") && (x.calls || p.To == x.To)
}

// closestStored returns the place among the steps that are left of one that has other bytes than x
// for the same request; -1 if there is none. A migration writes other bytes, and a release may have
// added a field, which it now sets. If several fit, the one with the most such fields loses.
func (t *Turn) closestStored(x *newStep, of *valueType) (at int) {
	at, fewest := -1, math.MaxInt
	var fresh reflect.Value
	for n, i := range t.steps.left {
		p := &t.schedule[i]
		if !x.isLike(p) {
			continue
		}
		stored, err := of.toValue(p.Body)
		if err != nil {
			continue // it has a field that this release lacks
		}
		if !fresh.IsValid() {
			fresh, _ = of.toValue(x.Body) // this codec has just written it
		}
		c := comparison{had: p.wait().Fields, field: "its body"}
		if !c.equal(stored, fresh, "") {
			t.steps.noteDifference(i, c.field)
		} else if c.added < fewest {
			at, fewest = n, c.added
		}
	}
	return at
}

func (s *steps) noteDifference(index int, field string) {
	if s.otherField == nil {
		s.otherField = map[int]string{}
	}
	s.otherField[index] = field
}

// comparison compares a stored step with a new one.
type comparison struct {
	had   string // the fields of the stored one's type; see [fieldDigest]
	known bool   // all fields from here on count as such

	added int    // values that only the new one can have
	field string // where they differ, if they do
}

// equal compares two values of the field with a name.
func (c *comparison) equal(a, b reflect.Value, name string) bool {
	switch kind := a.Kind(); {
	case kind == reflect.Pointer && !a.IsNil() && !b.IsNil():
		return c.equal(a.Elem(), b.Elem(), name)

	// The list of fields ends at an interface, as at the oneof of a protobuf message.
	case kind == reflect.Interface && !a.IsNil() && !b.IsNil() && a.Elem().Type() == b.Elem().Type():
		return (&comparison{known: true}).equal(a.Elem(), b.Elem(), name)
	case kind == reflect.Struct && hasExportedField(a.Type()):
		return c.equalStructs(a, b, name)
	case kind == reflect.Slice && a.Type().Elem().Kind() == reflect.Uint8:
		return bytes.Equal(a.Bytes(), b.Bytes())
	case kind == reflect.Slice || kind == reflect.Array:
		same := a.Len() == b.Len()
		for i := 0; same && i < a.Len(); i++ {
			same = c.equal(a.Index(i), b.Index(i), name)
		}
		return same
	case kind == reflect.Map:
		same := a.Len() == b.Len()
		for key, value := range a.Seq2() {
			other := b.MapIndex(key)
			same = same && other.IsValid() && c.equal(value, other, name)
		}
		return same
	}
	return reflect.DeepEqual(a.Interface(), b.Interface())
}

func (c *comparison) equalStructs(a, b reflect.Value, parent string) bool {
	for i := range a.NumField() {
		f := a.Type().Field(i)
		switch {
		case !isCompared(f), a.Field(i).IsZero() && b.Field(i).IsZero():
		case !c.known && !hasDigest(c.had, fieldDigest(parent, f.Name)) && a.Field(i).IsZero():
			c.added++
		default:
			outer := c.field
			c.field = "the field " + f.Name
			if !c.equal(a.Field(i), b.Field(i), f.Name) {
				return false
			}
			c.field = outer
		}
	}
	return true
}

// fieldDigest names a field in 4 bytes. A recursive type has paths of any length, so only the
// enclosing field counts.
func fieldDigest(parent, name string) string {
	return string(binary.LittleEndian.AppendUint32(nil, uint32(xxh3.HashString(parent+"."+name))))
}

// hasDigest searches a row of digests of one length.
func hasDigest(row, digest string) bool {
	for ; len(row) >= len(digest); row = row[len(digest):] {
		if strings.HasPrefix(row, digest) {
			return true
		}
	}
	return false
}

// appendFields appends the digests of the fields in a type, which is that of the field with a name.
func appendFields(row string, t reflect.Type, name string) string {
	containers := []reflect.Kind{reflect.Pointer, reflect.Slice, reflect.Array, reflect.Map}
	for outer := []reflect.Type{}; slices.Contains(containers, t.Kind()) && !slices.Contains(outer, t); t = t.Elem() {
		outer = append(outer, t) // a map may contain itself
	}
	if t.Kind() != reflect.Struct {
		return row
	}
	for f := range t.Fields() {
		if digest := fieldDigest(name, f.Name); isCompared(f) && !hasDigest(row, digest) {
			row = appendFields(row+digest, f.Type, f.Name)
		}
	}
	return row
}

// hasExportedField tells a struct of the program from one such as [time.Time].
func hasExportedField(t reflect.Type) bool {
	for f := range t.Fields() {
		if isCompared(f) {
			return true
		}
	}
	return false
}

// isCompared reports whether a codec may write a field. That of an embedded struct need not be exported.
func isCompared(f reflect.StructField) bool {
	return f.IsExported() || f.Anonymous && f.Type.Kind() == reflect.Struct && hasExportedField(f.Type)
}
