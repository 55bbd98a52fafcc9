package sheaftest

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
	"time"
)

// snapshot returns the contents of an event as text. It needs no codec, since the events of a single instance may have any type.
func snapshot[E any](e E) string {
	v := reflect.ValueOf(&e).Elem()
	p := printer{path: map[reference]bool{}}
	return p.value(v)
}

// printer prints the values behind pointers, and no addresses. It leaves out functions, channels, fields tagged as shared, and the
// unexported pointers of other packages than the event's own, which lead to caches and connections.
type printer struct {
	pkg  string             // package of the outermost named struct
	path map[reference]bool // references that lead to the current value
}

// reference identifies a pointer, a slice or a map.
type reference struct {
	typ reflect.Type
	to  uintptr
}

func (p printer) value(v reflect.Value) string {
	if k := v.Kind(); k == reflect.Pointer || k == reflect.Slice || k == reflect.Map {
		ref := reference{v.Type(), v.Pointer()}
		if p.path[ref] {
			return "(cycle)"
		}
		p.path[ref] = true
		defer delete(p.path, ref)
	}
	var parts []string
	switch v.Kind() {
	case reflect.Invalid:
		return "nil"
	case reflect.Func, reflect.Chan, reflect.UnsafePointer:
		return v.Kind().String()
	case reflect.Pointer, reflect.Interface:
		return p.value(v.Elem())
	case reflect.Struct:
		return p.structure(v)
	case reflect.Map:
		for key, value := range v.Seq2() {
			parts = append(parts, p.value(key)+":"+p.value(value))
		}
		slices.Sort(parts)
	case reflect.Slice, reflect.Array:
		if v.Kind() == reflect.Slice && v.Type().Elem().Kind() == reflect.Uint8 {
			return fmt.Sprintf("%q", v.Bytes())
		}
		for i := range v.Len() {
			parts = append(parts, p.value(v.Index(i)))
		}
	default:
		return fmt.Sprintf("%#v", v)
	}
	return "[" + strings.Join(parts, " ") + "]"
}

func (p printer) structure(v reflect.Value) string {
	if v.CanInterface() {
		if t, ok := reflect.TypeAssert[time.Time](v); ok {
			return t.Format(time.RFC3339Nano)
		}
	}
	if m := messageOf(v); m != nil {
		return fmt.Sprint("{", m, "}")
	}
	if p.pkg == "" {
		p.pkg = v.Type().PkgPath()
	}
	var parts []string
	for f, value := range v.Fields() {
		foreign := !f.IsExported() && f.PkgPath != p.pkg && (value.Kind() == reflect.Pointer || value.Kind() == reflect.Interface)
		if !foreign && f.Tag.Get("sheaf") != "shared" {
			parts = append(parts, f.Name+":"+p.value(value))
		}
	}
	return "{" + strings.Join(parts, " ") + "}"
}
