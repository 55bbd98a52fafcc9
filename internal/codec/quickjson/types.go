package quickjson

import (
	"cmp"
	"encoding"
	"encoding/json"
	jsonv2 "encoding/json/v2"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"sync"
)

var flats sync.Map //nolint:gochecknoglobals // the *flat of each reflect.Type, which never changes

// flatOf returns nil if a type is not flat.
func flatOf(t reflect.Type) *flat {
	known, is := flats.Load(t)
	if !is {
		known, _ = flats.LoadOrStore(t, newFlat(t))
	}
	return known.(*flat)
}

func newFlat(t reflect.Type) *flat {
	if t.Kind() != reflect.Struct || t.NumField() == 0 || codesItself(t) {
		return nil
	}
	all, before, taken := new(flat), "{", map[string]bool{}
	for f := range t.Fields() {
		key, kind := cmp.Or(f.Tag.Get("json"), f.Name), f.Type.Kind()
		if kind == reflect.Int && strconv.IntSize == 64 {
			kind = reflect.Int64
		}
		if !f.IsExported() || f.Anonymous || !isSimple(key) || taken[key] {
			return nil
		}
		if kind != reflect.String && kind != reflect.Bool && kind != reflect.Int64 || codesItself(f.Type) {
			return nil
		}
		all.fields = append(all.fields, flatField{before + `"` + key + `":`, f.Offset, kind})
		taken[key] = true
		before = ","
	}
	return all
}

// isSimple reports whether a tag or a name is a key as it stands, without options.
func isSimple(key string) bool {
	const allowed = "abcdefghijklmnopqrstuvwxyz0123456789_-"
	return key != "-" && literal(key) && strings.Trim(strings.ToLower(key), allowed) == ""
}

// codesItself reports whether a type has a method that package json would call. A json.Number has one.
func codesItself(t reflect.Type) bool {
	return slices.ContainsFunc([]reflect.Type{
		reflect.TypeFor[json.Marshaler](), reflect.TypeFor[json.Unmarshaler](),
		reflect.TypeFor[jsonv2.MarshalerTo](), reflect.TypeFor[jsonv2.UnmarshalerFrom](),
		reflect.TypeFor[encoding.TextMarshaler](), reflect.TypeFor[encoding.TextUnmarshaler](),
		reflect.TypeFor[encoding.TextAppender](),
	}, reflect.PointerTo(t).Implements)
}
