package steps

import (
	"fmt"
	"reflect"
	"strings"
	"time"
)

// Show describes a value for an operator. A text may be a secret, so it gives only its length.
func Show(v reflect.Value) string { return show(v, false) }

func show(v reflect.Value, texts bool) string { return showTo(3, v, texts) }

// showTo goes into structs down to a depth.
func showTo(depth int, v reflect.Value, texts bool) string {
	v = reflect.Indirect(v)
	switch kind := v.Kind(); {
	case !v.IsValid():
		return "nil"
	case kind <= reflect.Float64, v.Type() == reflect.TypeFor[time.Time](), texts:
		return fmt.Sprintf("%.80s", fmt.Sprint(v))
	case kind == reflect.String, kind == reflect.Slice, kind == reflect.Map:
		return fmt.Sprintf("a %v of length %d", kind, v.Len())
	case kind != reflect.Struct || depth == 0:
		return "a " + v.Type().String()
	}
	var fields []string
	for f, value := range v.Fields() {
		if f.IsExported() && !value.IsZero() {
			fields = append(fields, f.Name+": "+showTo(depth-1, value, texts))
		}
	}
	return "{" + strings.Join(fields, ", ") + "}"
}
