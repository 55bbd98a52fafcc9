package codec

import (
	"reflect"
	"time"
)

func offsetHasSeconds(t time.Time) bool {
	_, offset := t.Zone()
	return offset%60 != 0
}

// wholeMinutes returns the same instant in a zone whose offset has no seconds. RFC 3339 has no place for them, and package time
// drops them from the offset alone, which moves the instant. Most zones had such offsets once; Africa/Monrovia until 1972.
func wholeMinutes(t time.Time) time.Time {
	if !offsetHasSeconds(t) {
		return t
	}
	_, offset := t.Zone()
	return t.In(time.FixedZone("", offset-offset%60))
}

// rezoned returns an addressable copy of an inspected value, with [wholeMinutes] applied to its times. It does not write to the
// value, which other goroutines may be reading.
func rezoned(v reflect.Value) reflect.Value {
	out := reflect.New(v.Type()).Elem()
	out.Set(v)
	switch tree := risksOf(v.Type()); {
	case tree.risks&mayMoveTime == 0:
	case tree.isTime:
		t := (*time.Time)(out.Addr().UnsafePointer())
		*t = wholeMinutes(*t)
	case v.Kind() == reflect.Struct:
		for _, p := range tree.parts {
			f := reflect.NewAt(p.typ, out.Field(p.field).Addr().UnsafePointer()).Elem() // an embedded struct need not be exported
			f.Set(rezoned(f))
		}
	case v.Kind() == reflect.Array:
		rezoneElements(out, v)
	case v.IsNil():
	case v.Kind() == reflect.Slice:
		out.Set(reflect.MakeSlice(v.Type(), v.Len(), v.Len()))
		rezoneElements(out, v)
	case v.Kind() == reflect.Map:
		out.Set(reflect.MakeMapWithSize(v.Type(), v.Len()))
		for key, value := range v.Seq2() {
			out.SetMapIndex(rezoned(key), rezoned(value))
		}
	case v.Kind() == reflect.Pointer:
		out.Set(rezoned(v.Elem()).Addr())
	case v.Kind() == reflect.Interface:
		out.Set(rezoned(v.Elem()))
	}
	return out
}

func rezoneElements(dst, src reflect.Value) {
	for i := range src.Len() {
		dst.Index(i).Set(rezoned(src.Index(i)))
	}
}
