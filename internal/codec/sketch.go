package codec

import (
	"cmp"
	"encoding"
	"encoding/json"
	"net/url"
	"reflect"
	"slices"
	"strings"

	"github.com/fxamacker/cbor/v2"

	"github.com/sheaf-go/sheaf/internal/codec/protovalue"
)

// A shape has only what decides whether stored bytes can be read, since members refuse each other
// unless their shapes are equal. To show a value as its program means it takes a little more. That
// is in notes, which a store keeps in its legend.

// Sketch is all that is known of a type. A program makes it from the type, and a tool from a store.
// Both then get their [Outline] from the same code, and so they agree.
type Sketch struct {
	Shape string
	Notes map[string]Note         // by path
	Types map[string]reflect.Type // by path: of messages, and of values that write themselves as text
}

// Note is what a shape does not say of the value at a path.
type Note struct {
	Pointer bool   `cbor:",omitempty"`
	Hidden  bool   `cbor:",omitempty"` // the field has the tag json:"-"
	Name    string `cbor:",omitempty"` // of the field in JSON, or of a kind in keys; empty if it is the stored one
	Via     string `cbor:",omitempty"` // the embedded pointers that lead to the field, each followed by a dot
	Sort    Sort   `cbor:",omitempty"` // where the shape would suggest another
	Type    string `cbor:",omitempty"` // the name of a type that writes itself as text, such as uuid.UUID
	Zero    string `cbor:",omitempty"` // the encoded zero of such a type, or of one that encodes itself
	Line    string `cbor:",omitempty"` // what the shape would say, if it leaves the value out; see isLaterField
}

// SketchOf returns the sketch of a type. A part that [CBOR] would lose is missing.
func SketchOf(t reflect.Type) Sketch {
	s := Sketch{Notes: map[string]Note{}, Types: map[string]reflect.Type{}}
	if protovalue.IsType(t) && !EncodesItself(t) {
		s.Shape = ".\t" + kindMessage
		s.Types["."] = reflect.PointerTo(pointee(t))
		return s
	}
	w := typeWalk{around: map[reflect.Type]string{}, sketch: &s}
	w.value(t, place{})
	slices.Sort(w.lines)
	s.Shape = strings.Join(w.lines, "\n")
	if t.Kind() == reflect.Struct && isEnvelope(t) {
		s.noteKinds(t)
	}
	return s
}

// noteKinds replaces the notes of the kinds in an envelope. Each is a pointer, and to say so would
// give every app of entities a legend. But only a note tells the keys of a kind that a tag has renamed.
func (s Sketch) noteKinds(envelope reflect.Type) {
	content, _ := envelope.FieldByName(contentField)
	if content.Type.Kind() != reflect.Struct {
		return
	}
	for _, kind := range new(typeWalk).fields(content.Type, place{}, nil) {
		path := KindPath(kind.name)
		n := s.Notes[path]
		n.Pointer, n.Hidden, n.Name = false, false, ""
		if name := strings.TrimPrefix(kind.field, "."); name != kind.name {
			n.Name = name
		}
		s.Notes[path] = n
		if n == (Note{}) {
			delete(s.Notes, path)
		}
	}
}

func (w *typeWalk) note(path string, n Note) {
	if w.sketch != nil && n != (Note{}) {
		w.sketch.Notes[path] = n
	}
}

// field adds a field of the struct at a place. Nothing inside a hidden one needs a note.
func (w *typeWalk) field(f storedField, at place) {
	w.note(f.name, f.note)
	sketch := w.sketch
	if f.note.Hidden {
		w.sketch = nil
	}
	w.value(f.typ, place{f.field, f.name, at.key})
	w.sketch = sketch
}

// noteUnlisted keeps the lines that a shape leaves out.
func (w *typeWalk) noteUnlisted(lines []string) {
	if w.sketch == nil {
		return
	}
	for path, kind := range typesByPath(strings.Join(lines, "\n")) {
		n := w.sketch.Notes[path]
		n.Line = kind
		w.note(path, n)
	}
}

// noteType adds to the note of a place what its type tells. A pointer and its pointee share a place.
func (w *typeWalk) noteType(t reflect.Type, at place) {
	if w.sketch == nil {
		return
	}
	path := cmp.Or(at.path, ".")
	n := w.sketch.Notes[path]
	switch sort := SortOf(t); {
	case isMessage(t):
		w.sketch.Types[path] = t
	case sort == SortPointer:
		n.Pointer = true
	case sort == SortSpelled || sort == SortDecimal:
		w.sketch.Types[path] = t
		n.Sort, n.Type, n.Zero = sort, t.String(), shortZero(t)
	case sort == SortRawJSON || t.Kind() == reflect.Interface:
		n.Sort = sort
	case sort == SortAny || sort == SortBytes && EncodesItself(t):
		n.Sort, n.Zero = sort, shortZero(t)
	}
	w.note(path, n)
}

// shortZero returns the encoding of a type's zero; empty if it is too long for every record to carry it.
func shortZero(t reflect.Type) string {
	const longest = 64
	zero := encodedZero(t, newTypeCodec(t, options{}).plan)
	if len(zero) > longest {
		return ""
	}
	return string(zero)
}

// noteOfField returns the note of a field, whose tag may have given it a stored name.
func noteOfField(f reflect.StructField, tagged string) Note {
	if f.Tag.Get("json") == "-" {
		return Note{Hidden: true}
	}
	if name := NameInJSON(f); name != cmp.Or(tagged, f.Name) || strings.Contains(string(f.Tag), ",keyasint") {
		return Note{Name: name}
	}
	return Note{}
}

// NameInJSON returns the name that package json gives a field.
func NameInJSON(f reflect.StructField) string {
	name, _, _ := strings.Cut(f.Tag.Get("json"), ",")
	return cmp.Or(name, f.Name)
}

// noteEmbedded passes on to the fields of an embedded struct what holds for all of them.
func noteEmbedded(embedded reflect.StructField, fields []storedField) []storedField {
	for i := range fields {
		n := &fields[i].note
		n.Hidden = n.Hidden || embedded.Tag.Get("json") == "-"
		if embedded.Type.Kind() == reflect.Pointer {
			n.Via = embedded.Name + "." + n.Via
		}
	}
	return fields
}

// SortOf returns the sort of a type.
func SortOf(t reflect.Type) Sort {
	own, _ := ownEncoding(t)
	isBytes := (t.Kind() == reflect.Slice || t.Kind() == reflect.Array) && t.Elem().Kind() == reflect.Uint8
	switch {
	case t.Kind() == reflect.Pointer:
		return SortPointer
	case own == kindTime:
		return SortTime
	case own == kindBig:
		return SortBig
	case own == "" && protovalue.IsType(t):
		return SortMessage
	case t == reflect.TypeFor[json.RawMessage]():
		return SortRawJSON
	case own != "" && isDecimal(t):
		return SortDecimal
	case (own != "" || isBytes) && hasText(t): // a number stays one, also if it has a name
		return SortSpelled
	case own != "" && has[cbor.Marshaler](t):
		return SortAny
	case own != "" || isBytes:
		return SortBytes
	}
	return sortByKind(t)
}

func sortByKind(t reflect.Type) Sort {
	switch kind, zero := t.Kind(), reflect.Zero(t); {
	case kind == reflect.String:
		return SortText
	case kind == reflect.Bool:
		return SortBool
	case zero.CanInt():
		return SortInt
	case zero.CanUint():
		return SortUint
	case zero.CanFloat():
		return SortFloat
	case kind == reflect.Slice || kind == reflect.Array:
		return SortList
	case kind == reflect.Map:
		return SortMap
	case kind == reflect.Struct:
		return SortStruct
	}
	return SortAny
}

func hasText(t reflect.Type) bool {
	return has[encoding.TextMarshaler](t) && has[encoding.TextUnmarshaler](t) || t == reflect.TypeFor[url.URL]()
}

// isDecimal reports whether the text of a type is a number. Nothing declares that, so it tries some.
func isDecimal(t reflect.Type) bool {
	survives := func(number string) bool {
		v := reflect.New(t).Interface()
		if ReadText(v, number) != nil {
			return false
		}
		text, _ := WriteText(v)
		return strings.TrimRight(text, "0") == number // its scale may be fixed
	}
	return hasText(t) && survives("-12.5") && !survives("twelve")
}

// WriteText returns the text of the value at a pointer, whose sort is [SortSpelled] or [SortDecimal].
func WriteText(pointer any) (text string, err error) {
	err = recovering(func() error {
		var out []byte
		switch v := pointer.(type) {
		case encoding.TextMarshaler:
			out, err = v.MarshalText()
		case *url.URL:
			out, err = v.MarshalBinary()
		}
		text = string(out)
		return err
	})
	return text, err
}

// ReadText undoes [WriteText].
func ReadText(pointer any, text string) error {
	return recovering(func() error {
		switch v := pointer.(type) {
		case encoding.TextUnmarshaler:
			return v.UnmarshalText([]byte(text))
		case *url.URL:
			return v.UnmarshalBinary([]byte(text))
		}
		return nil
	})
}
