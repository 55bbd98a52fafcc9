package codec_test

import (
	"bytes"
	"errors"
	"fmt"
	"math"
	"math/big"
	"math/rand/v2"
	"net/netip"
	"reflect"
	"strings"
	"time"

	"github.com/fxamacker/cbor/v2"
	"github.com/google/uuid"
)

// thicket contains itself, in fields with options.
type thicket struct {
	Kids   []thicket          `json:",omitempty"`
	ByName map[string]thicket `cbor:"1,keyasint,omitempty"`
	Next   *thicket           `cbor:",omitzero"`
	Weight float32            `json:"$hex,omitempty"`
}

// lenient calls more values zero than Go does.
type lenient struct{ N int8 }

func (l lenient) IsZero() bool { return l.N <= 0 }

// note encodes itself, and as no bytes if it is empty.
type note struct{ text string }

func (n note) MarshalBinary() ([]byte, error) { return []byte(n.text), nil }

func (n *note) UnmarshalBinary(b []byte) error {
	n.text = string(b)
	return nil
}

// verbatim encodes itself as any CBOR, and depends on the exact bytes.
type verbatim struct{ encoded string }

func (v verbatim) MarshalCBOR() ([]byte, error) {
	if v.encoded == "" {
		return []byte{0}, nil
	}
	return []byte(v.encoded), nil
}

func (v *verbatim) UnmarshalCBOR(b []byte) error {
	if b[0] != 0 {
		v.encoded = string(b)
	}
	return nil
}

// color is a number that people write as a word.
type color uint8

func (c *color) UnmarshalText(b []byte) error {
	if string(b) != "red" {
		return errors.New("no such color")
	}
	*c = 1
	return nil
}

// shout is a text whose UnmarshalText would change what is stored.
type shout string

func (s *shout) UnmarshalText(b []byte) error {
	*s = shout(bytes.ToUpper(b))
	return nil
}

// marker begins the names of generated fields, and is in no generated value.
const marker = "Zq"

// generator draws types with all options, and values that are often zero or nearly so.
type generator struct {
	*rand.Rand
	fields int // so far, for unique names
}

func (g *generator) typ(depth int) reflect.Type {
	if depth == 0 {
		return reflect.TypeOf(oneOf[any](g.Rand, false, int8(0), int64(0), uint64(0), float32(0), 0.0, "",
			[]byte{}, [3]byte{}, time.Time{}, big.Int{}, uuid.UUID{}, netip.Addr{}, struct{}{},
			thicket{}, lenient{}, note{}, verbatim{}, color(0), shout("")))
	}
	switch g.IntN(8) {
	case 0:
		return reflect.PointerTo(g.typ(depth - 1))
	case 1:
		return reflect.SliceOf(g.typ(depth - 1))
	case 2:
		return reflect.ArrayOf(g.IntN(3), g.typ(depth-1))
	case 3:
		type cell struct {
			X int8   `cbor:"1,keyasint,omitempty"`
			Y string `cbor:"#y"`
		}
		key := oneOf[any](g.Rand, "", int64(0), false, [3]byte{}, uuid.UUID{}, cell{}, verbatim{}, color(0))
		return reflect.MapOf(reflect.TypeOf(key), g.typ(depth-1))
	case 4:
		blank := reflect.StructField{Name: "_", PkgPath: "p", Type: reflect.TypeFor[struct{}](), Tag: `cbor:",toarray"`}
		return reflect.StructOf([]reflect.StructField{blank, g.field(depth), g.field(depth)})
	default:
		return g.structure(depth)
	}
}

func (g *generator) structure(depth int) reflect.Type {
	fields := []reflect.StructField{g.field(depth)}
	for range oneOf(g.Rand, 0, 1, 1, 2, 2, 3, 30/depth/depth) {
		f := g.field(depth)
		if depth > 1 && g.IntN(4) == 0 {
			inner := g.structure(depth - 1)
			f.Anonymous, f.Tag, f.Type = true, "", oneOf(g.Rand, inner, reflect.PointerTo(inner))
		}
		fields = append(fields, f)
	}
	return reflect.StructOf(fields)
}

func (g *generator) field(depth int) reflect.StructField {
	g.fields++
	n := g.fields
	tag := oneOf(g.Rand, "", `json:",omitempty"`, `cbor:",omitempty"`, `cbor:",omitzero"`,
		`json:",omitempty,omitzero"`, fmt.Sprintf(`cbor:"%d,keyasint,omitempty"`, n), fmt.Sprintf(`cbor:"-%d,keyasint"`, n))
	return reflect.StructField{Name: fmt.Sprint(marker, n), Type: g.typ(g.IntN(depth)), Tag: reflect.StructTag(tag)}
}

// value returns a pointer to a new value.
func (g *generator) value(t reflect.Type, depth int) reflect.Value {
	v := reflect.New(t)
	if depth > 0 && g.IntN(4) > 0 && !g.leaf(v.Elem()) {
		g.compound(v.Elem(), depth-1)
	}
	return v
}

func (g *generator) leaf(v reflect.Value) bool {
	text := oneOf(g.Rand, "a"[:0], "a", "\xff", "\ufffd80", "\ufffd", "#5", `#"a"`, "$hex", "NaN", "5", "<\"\n\\é")
	switch x := v.Addr().Interface().(type) {
	case *time.Time:
		*x = time.Unix(g.Int64N(1<<32), g.Int64N(1e9)).In(time.FixedZone("", 3600*g.IntN(2)))
	case *big.Int:
		x.Lsh(big.NewInt(oneOf[int64](g.Rand, 1, -1, -3)), oneOf[uint](g.Rand, 0, 63, 64, 100))
	case *netip.Addr:
		*x = netip.IPv6Loopback()
	case *note:
		x.text = text
	case *verbatim:
		x.encoded = oneOf(g.Rand, "\x01", "\x18\x01", "\x61a", "\x41a", "\xf9\x3c\x00", "\xfa\x3f\x80\x00\x00",
			"\xf9\x7e\x01", "\xf0", "\xc4\x82\x21\x05", "\xc2\x41\x01", "\xa2\x611\x01\x01\x80",
			"\xa1\x64$hex\x6200", "\x98\x01\x01")
	default:
		return g.scalar(v, text)
	}
	return true
}

func (g *generator) scalar(v reflect.Value, text string) bool {
	switch {
	case v.Kind() == reflect.Bool:
		v.SetBool(true)
	case v.Kind() == reflect.String:
		v.SetString(text)
	case v.CanInt():
		v.SetInt(oneOf[int64](g.Rand, 1, -1, math.MaxInt64, math.MinInt64))
	case v.CanUint():
		v.SetUint(oneOf[uint64](g.Rand, 1, math.MaxUint64))
	case v.CanFloat():
		minusZero := math.Copysign(0, -1)
		v.SetFloat(oneOf(g.Rand, minusZero, minusZero, 5, 0.1, 1e30, 1e-40, math.NaN(), math.Inf(1), math.Inf(-1)))
	default:
		return false
	}
	return true
}

func (g *generator) compound(v reflect.Value, depth int) {
	switch t := v.Type(); t.Kind() {
	case reflect.Pointer:
		to := g.value(t.Elem(), depth)
		encoded, _ := cbor.Marshal(to.Interface())
		if !bytes.Equal(encoded, []byte{0xf6}) { // a pointer to what is stored as null comes back as nil
			v.Set(to)
		}
	case reflect.Slice:
		v.Set(reflect.MakeSlice(t, 0, 0))
		for range g.IntN(3) {
			v.Set(reflect.Append(v, g.value(t.Elem(), depth).Elem()))
		}
	case reflect.Map:
		v.Set(reflect.MakeMap(t))
		for range g.IntN(3) {
			v.SetMapIndex(g.value(t.Key(), 3).Elem(), g.value(t.Elem(), depth).Elem())
		}
	case reflect.Array:
		for _, e := range v.Seq2() {
			e.Set(g.value(t.Elem(), depth).Elem())
		}
	default:
		for _, f := range v.Fields() {
			if f.CanSet() {
				f.Set(g.value(f.Type(), depth).Elem())
			}
		}
	}
}

// identical tells nil from empty and -0.0 from 0. It compares times by instant and offset.
func identical(x, y reflect.Value) bool {
	switch a := x.Interface().(type) {
	case time.Time:
		return a.Format(time.RFC3339Nano) == y.Interface().(time.Time).Format(time.RFC3339Nano)
	case big.Int:
		b := y.Interface().(big.Int)
		return a.Cmp(&b) == 0
	case netip.Addr, note, verbatim:
		return x.Equal(y)
	}
	same := true
	switch kind := x.Kind(); kind {
	case reflect.Float32, reflect.Float64:
		return fmt.Sprint(x) == fmt.Sprint(y)
	case reflect.Pointer:
		return x.IsNil() == y.IsNil() && (x.IsNil() || identical(x.Elem(), y.Elem()))
	case reflect.Struct:
		for i := range x.NumField() {
			same = same && (!x.Field(i).CanInterface() || identical(x.Field(i), y.Field(i)))
		}
	case reflect.Map:
		same = x.IsNil() == y.IsNil() && x.Len() == y.Len()
		for k, e := range x.Seq2() {
			same = same && y.MapIndex(k).IsValid() && identical(e, y.MapIndex(k))
		}
	case reflect.Slice, reflect.Array:
		same = x.Len() == y.Len() && (kind == reflect.Array || x.IsNil() == y.IsNil())
		for i := range x.Len() {
			same = same && identical(x.Index(i), y.Index(i))
		}
	default:
		return x.Equal(y)
	}
	return same
}

func isZero(v reflect.Value) bool { return identical(v, reflect.Zero(v.Type())) }

// namesWanted returns how many names with the marker the sparse encoding of a value has.
func namesWanted(v reflect.Value) (n int) {
	switch v.Kind() {
	case reflect.Pointer:
		return namesWanted(v.Elem())
	case reflect.Slice, reflect.Array, reflect.Map:
		for _, e := range v.Seq2() {
			n += namesWanted(e)
		}
	case reflect.Struct:
		_, asArray := v.Type().FieldByName("_")
		for f, x := range v.Fields() {
			if !strings.HasPrefix(f.Name, marker) || isZero(x) {
				continue
			}
			n += namesWanted(x)
			if f.Anonymous && x.Kind() == reflect.Pointer && isZero(x.Elem()) {
				f = f.Type.Elem().Field(0) // shows that the pointer is set
			}
			if !asArray && !f.Anonymous && !strings.Contains(string(f.Tag), "keyasint") {
				n++
			}
		}
	}
	return n
}
