package steps

import (
	"bytes"
	"encoding/binary"
	"reflect"
	"slices"
	"strings"

	"github.com/zeebo/xxh3"
)

// comparison compares a stored step with a new one.
type comparison struct {
	had     string   // the fields of the stored one's type; see [fieldDigest]
	known   bool     // all fields from here on count as such
	ignored []string // names of fields that may differ

	added     int           // values that only the new one can have
	field     string        // the innermost in which they differ; empty if there is none
	then, now reflect.Value // its values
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
		case !isCompared(f), slices.Contains(c.ignored, f.Name), a.Field(i).IsZero() && b.Field(i).IsZero():
		case !c.known && !HasDigest(c.had, fieldDigest(parent, f.Name)) && a.Field(i).IsZero():
			c.added++
		case !c.equal(a.Field(i), b.Field(i), f.Name):
			if c.field == "" {
				c.field = f.Name
				c.then, c.now = a.Field(i), b.Field(i)
			}
			return false
		}
	}
	return true
}

// fieldDigest names a field in 4 bytes. A recursive type has paths of any length, so only the
// enclosing field counts.
func fieldDigest(parent, name string) string {
	return string(binary.LittleEndian.AppendUint32(nil, uint32(xxh3.HashString(parent+"."+name))))
}

// HasDigest searches a row of digests of one length.
func HasDigest(row, digest string) bool {
	for ; len(row) >= len(digest); row = row[len(digest):] {
		if strings.HasPrefix(row, digest) {
			return true
		}
	}
	return false
}

// FieldsOf returns the value of [Step].Fields for a type.
func FieldsOf(t reflect.Type) string { return appendFields("", t, "") }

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
		if digest := fieldDigest(name, f.Name); isCompared(f) && !HasDigest(row, digest) {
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
