package typegen

import (
	"encoding/json"
	"math"
	"math/big"
	"net"
	"net/netip"
	"net/url"
	"reflect"
	"time"

	"google.golang.org/protobuf/types/known/typepb"
)

// Value draws an addressable value of a type from [Generator.Struct]. It is one that a query returns as
// it was, except for its hidden fields: no float is NaN, times are in UTC, an empty slice or map is
// nil, and a pointer leads to something that has a column.
func (g *Generator) Value(t reflect.Type) reflect.Value {
	v := reflect.New(t).Elem()
	g.fill(v, 5)
	return v
}

func (g *Generator) fill(v reflect.Value, depth int) {
	if g.oneIn(4) || depth <= 0 {
		return
	}
	if own := g.special(v.Type()); own != nil {
		v.Set(reflect.ValueOf(own))
		return
	}
	switch v.Kind() {
	case reflect.Pointer:
		g.fillPointer(v, depth)
	case reflect.Slice, reflect.Array:
		if n := 1 + g.random.IntN(2); v.Kind() == reflect.Slice {
			v.Set(reflect.MakeSlice(v.Type(), n, n))
		}
		for i := range v.Len() {
			g.fill(v.Index(i), depth-1)
		}
	case reflect.Map:
		v.Set(reflect.MakeMap(v.Type()))
		for range 2 {
			key, value := reflect.New(v.Type().Key()).Elem(), reflect.New(v.Type().Elem()).Elem()
			g.fill(key, depth-1)
			g.fill(value, depth-1)
			v.SetMapIndex(key, value)
		}
	case reflect.Struct:
		for f, field := range v.Fields() {
			if f.IsExported() {
				g.fill(field, depth-1)
			}
		}
	default:
		g.fillScalar(v)
	}
}

func (g *Generator) fillPointer(v reflect.Value, depth int) {
	pointer := reflect.New(v.Type().Elem())
	g.fill(pointer.Elem(), depth-1)
	if hasValue(pointer.Elem()) {
		v.Set(pointer)
	}
}

// hasValue reports whether a value surely has a column that is not NULL.
func hasValue(v reflect.Value) bool {
	switch v.Kind() {
	case reflect.Pointer, reflect.Slice, reflect.Map:
		return !v.IsNil()
	case reflect.Struct:
		for f, field := range v.Fields() {
			if f.Tag.Get("json") != "-" && (!f.IsExported() && !field.IsZero() || f.IsExported() && hasValue(field)) {
				return true
			}
		}
		return false
	default:
		return true
	}
}

func (g *Generator) fillScalar(v reflect.Value) {
	switch {
	case v.Kind() == reflect.String:
		v.SetString(pick(g, "tea", "Tea", "12", "2026-03-01", "a\x00b", "\xff", "\ufffd00", `"'\`, "ü\n😀", "null"))
	case v.Kind() == reflect.Bool:
		v.SetBool(true)
	case v.CanInt():
		v.SetInt(pick[int64](g, 1, -1, math.MaxInt64, math.MinInt64)>>(64-v.Type().Bits()) | 1)
	case v.CanUint():
		v.SetUint(pick[uint64](g, 1<<62, 1<<63, math.MaxUint64) >> (64 - v.Type().Bits()))
	case v.CanFloat():
		v.SetFloat(pick(g, 1, 0.1, -2.5e-30, 1e30, math.Inf(1)))
	}
}

// special draws a value of a type whose parts cannot be drawn one by one; nil for other types.
func (g *Generator) special(t reflect.Type) any {
	switch t {
	case reflect.TypeFor[time.Time]():
		const microsecond = 1000 // PostgreSQL keeps no less
		return time.Date(pick(g, 1969, 2026, 9999), 3, 1, 12, 0, 0, pick(g, 0, microsecond), time.UTC)
	case reflect.TypeFor[big.Int]():
		return *new(big.Int).Lsh(big.NewInt(pick[int64](g, 3, -3)), pick[uint](g, 0, 62, 100))
	case reflect.TypeFor[json.RawMessage]():
		return json.RawMessage(pick(g, `{"a":[1.5,null]}`, `"\u0000"`, `7`, `[]`))
	case reflect.TypeFor[netip.Addr]():
		return netip.MustParseAddr(pick(g, "192.0.2.1", "2001:db8::1"))
	case reflect.TypeFor[net.IP]():
		return net.ParseIP(pick(g, "192.0.2.1", "2001:db8::1"))
	case reflect.TypeFor[url.URL]():
		return url.URL{Scheme: "https", Host: "example.com", Path: pick(g, "", "/a")}
	case reflect.TypeFor[*typepb.EnumValue]():
		return &typepb.EnumValue{Name: pick(g, "", "a\x00"), Number: pick[int32](g, 0, -7)}
	}
	return nil
}

// ClearHidden sets the fields with json:"-" in an addressable value to zero, as a query returns them.
func ClearHidden(v reflect.Value) {
	switch v.Kind() {
	case reflect.Pointer:
		if !v.IsNil() {
			ClearHidden(v.Elem())
		}
	case reflect.Slice, reflect.Array:
		for i := range v.Len() {
			ClearHidden(v.Index(i))
		}
	case reflect.Map:
		for key, value := range v.Seq2() {
			cleared := reflect.New(value.Type()).Elem()
			cleared.Set(value)
			ClearHidden(cleared)
			v.SetMapIndex(key, cleared)
		}
	case reflect.Struct:
		for f, field := range v.Fields() {
			if f.Tag.Get("json") == "-" {
				field.SetZero()
			} else if f.IsExported() {
				ClearHidden(field)
			}
		}
	default:
	}
}
