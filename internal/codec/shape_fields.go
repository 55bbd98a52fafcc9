package codec

import (
	"cmp"
	"encoding"
	"math/big"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"

	"github.com/fxamacker/cbor/v2"
)

const (
	kindTime = "time"
	kindBig  = "big integer"
	kindOwn  = ", which encodes itself" // follows the name of the type
)

// ownEncoding returns how a type is stored if package cbor does not encode it by its kind; empty if it does. The package uses the
// methods of [cbor.Marshaler] and [encoding.BinaryMarshaler], and their counterparts; it ignores MarshalText and MarshalJSON. If
// a type has only one method of a pair, lacks names the other.
func ownEncoding(t reflect.Type) (kind, lacks string) {
	switch t {
	case reflect.TypeFor[time.Time]():
		return kindTime, ""
	case reflect.TypeFor[big.Int]():
		return kindBig, ""
	}
	toCBOR, fromCBOR := has[cbor.Marshaler](t), has[cbor.Unmarshaler](t)
	toBinary, fromBinary := has[encoding.BinaryMarshaler](t), has[encoding.BinaryUnmarshaler](t)
	bytes := (t.Kind() == reflect.Slice || t.Kind() == reflect.Array) && t.Elem().Kind() == reflect.Uint8
	switch {
	case toCBOR && !fromCBOR:
		return "", "UnmarshalCBOR"
	case fromCBOR && !toCBOR:
		return "", "MarshalCBOR"
	case toCBOR || toBinary && fromBinary:
		return t.Name() + kindOwn, ""
	case toBinary:
		return "", "UnmarshalBinary"
	case fromBinary && bytes: // package cbor calls this method only for such types
		return "", "MarshalBinary"
	}
	return "", ""
}

// has reports whether a variable of type t has the methods of I.
func has[I any](t reflect.Type) bool { return reflect.PointerTo(t).Implements(reflect.TypeFor[I]()) }

// besideEmbedded reports embedded fields with an encoding of their own that the struct inherits: the other fields of the struct
// would not be stored. A method that the struct declares itself looks the same.
func (w *typeWalk) besideEmbedded(t reflect.Type, at place) {
	if t.Kind() != reflect.Struct || t == reflect.TypeFor[time.Time]() || t == reflect.TypeFor[big.Int]() {
		return
	}
	encodes := has[encoding.BinaryMarshaler]
	if has[cbor.Marshaler](t) {
		encodes = has[cbor.Marshaler]
	}
	for i := range t.NumField() {
		f := t.Field(i)
		if f.Anonymous && encodes(pointee(f.Type)) && t.Size() > f.Type.Size() {
			at.field += "." + f.Name
			w.fault(at, "is embedded and encodes itself, so that the fields beside it would not be stored: give it a name")
		}
	}
}

func pointee(t reflect.Type) reflect.Type {
	if t.Kind() == reflect.Pointer {
		return t.Elem()
	}
	return t
}

// storedField is a field of a struct, or of a struct that it embeds.
type storedField struct {
	name  string // stored name
	field string // path in the program's own names
	typ   reflect.Type
	later bool // see isLaterField
	note  Note
}

// structure adds a struct.
func (w *typeWalk) structure(t reflect.Type, at place) {
	blank, _ := t.FieldByName("_")
	_, options, _ := strings.Cut(blank.Tag.Get("cbor"), ",")
	asArray := slices.Contains(strings.Split(options, ","), "toarray")
	if slices.Contains(strings.Split(options, ","), "toindefarray") {
		w.fault(at, "has the option toindefarray, which cannot be stored: use toarray")
	}
	fields := w.fields(t, at, nil)
	kind := "struct"
	if asArray {
		kind = "struct of " + strconv.Itoa(len(fields)) + " fields by order"
	}
	if _, keeps := unknownIn(t); keeps && !asArray {
		w.line(at, kindKeeping)
	}
	w.line(at, kind)
	names := map[string]string{}
	for i, f := range fields {
		if other, taken := names[f.name]; taken {
			w.fault(place{field: f.field}, "has the stored name %s, like %s: at least one would not be stored; give each its own",
				f.name, strings.TrimPrefix(other, "."))
			continue
		}
		names[f.name] = f.field
		if asArray {
			f.name = strconv.Itoa(i) + ":" + f.name
		}
		if at.path != "" {
			f.name = at.path + "." + f.name
		}
		listed := len(w.lines)
		w.field(f, at)
		if f.later {
			w.noteUnlisted(w.lines[listed:])
			w.lines = w.lines[:listed] // its faults still count
		}
	}
}

// fields lists the fields of a struct that package cbor stores, in order, including those of embedded structs. The argument outer
// lists the structs that embed this one.
func (w *typeWalk) fields(t reflect.Type, at place, outer []reflect.Type) []storedField {
	var all []storedField
	for i := range t.NumField() {
		f := t.Field(i)
		tag := cmp.Or(f.Tag.Get("cbor"), f.Tag.Get("json"))
		in, inner := place{field: at.field + "." + f.Name}, pointee(f.Type)
		embedded := f.Anonymous && inner.Kind() == reflect.Struct
		hidden := tag == "-" || !f.IsExported() && !embedded
		name, options, _ := strings.Cut(tag, ",")
		kind, _ := ownEncoding(inner)
		switch {
		case f.Name == "_" || hidden && f.Type.Size() == 0 || isUnknown(f.Type): // nothing to lose
		case tag == "-" && f.Tag.Get("cbor") == "" && f.IsExported():
			// Without its tag json, any client could set or read the field.
			const advice = "to store it and keep it out of JSON, add the tag cbor:%q"
			w.fault(in, `has the tag "-": it would not be stored; `+advice, f.Name)
		case tag == "-" && f.Tag.Get("json") == "-" && f.IsExported():
			w.fault(in, `has the tag "-": it would not be stored; change its tag cbor to %q`, f.Name)
		case tag == "-":
			w.fault(in, `has the tag "-": it would not be stored; drop the tag`)
		case hidden:
			w.fault(in, "is not exported: it would not be stored; export it")
		case embedded && !f.IsExported() && f.Type != inner:
			w.fault(in, "is an embedded pointer to a type that is not exported: it would not be read back; embed the struct itself")
		case !embedded || name != "":
			stored := w.storedName(f, name, options, in)
			all = append(all, storedField{stored, in.field, f.Type, isLaterField(t, f.Name), noteOfField(f, name)})
		case kind != "":
			w.fault(in, "is embedded, and only its exported fields would be stored: give it a name")
		case isMessage(reflect.PointerTo(inner)):
			w.fault(in, "is an embedded protobuf message: give it a name")
		case inner == t || slices.Contains(outer, inner):
			w.fault(in, "is embedded in itself: it would not be stored; give it a name")
		default:
			all = append(all, noteEmbedded(f, w.fields(inner, in, append(outer, t)))...)
		}
	}
	return all
}

// storedName returns the name under which a field is stored. Names that could be mistaken for a part of a path are quoted, and
// numbers begin with #.
func (w *typeWalk) storedName(f reflect.StructField, name, options string, at place) string {
	name = cmp.Or(name, f.Name)
	if slices.Contains(strings.Split(options, ","), "keyasint") {
		n, err := strconv.Atoi(name)
		if err != nil {
			w.fault(at, "has the option keyasint and the name %q: use a number", name)
		}
		return "#" + strconv.Itoa(n)
	}
	return quotedIfSpecial(name)
}

func quotedIfSpecial(name string) string {
	special := func(r rune) bool { return r != '_' && r != '-' && !unicode.IsLetter(r) && !unicode.IsDigit(r) }
	if strings.ContainsFunc(name, special) {
		return strconv.Quote(name)
	}
	return name
}

// EncodesItself reports whether a type, or what it points to, has methods with which it encodes itself as CBOR.
func EncodesItself(t reflect.Type) bool {
	own, _ := ownEncoding(pointee(t))
	return own != ""
}
