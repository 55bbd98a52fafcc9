package protovalue

import (
	"maps"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"sync"
)

// A struct may embed an unexported one under a key of its own, as in origin `json:"from"`. Package json writes such
// a field, but panics if it has to give it to a function such as writePart. So it gets a copy of the outer struct.

var unexportedFields sync.Map //nolint:gochecknoglobals // the result for each reflect.Type, which never changes

// hasUnexportedField reports whether a type is a struct with such a field.
func hasUnexportedField(t reflect.Type) bool {
	if t.Kind() != reflect.Struct {
		return false
	}
	if known, is := unexportedFields.Load(t); is {
		return known.(bool)
	}
	has := false
	for _, f := range JSONFields(t) {
		has = has || !f.IsExported()
	}
	unexportedFields.Store(t, has)
	return has
}

// exportedCopy returns a pointer to a struct with the same JSON as an addressable one, and only exported fields.
func exportedCopy(v reflect.Value) any {
	byKey := JSONFields(v.Type())
	declaredFirst := func(a, b string) int { return slices.Compare(byKey[a].Index, byKey[b].Index) }

	var fields []reflect.StructField
	var values []reflect.Value
	for i, key := range slices.SortedFunc(maps.Keys(byKey), declaredFirst) {
		f := byKey[key]
		value, err := v.FieldByIndexErr(f.Index)
		if err != nil {
			continue // it lies behind an embedded pointer that is nil
		}
		_, options, _ := strings.Cut(f.Tag.Get("json"), ",")
		tag := reflect.StructTag("json:" + strconv.Quote(key+","+options))
		fields = append(fields, reflect.StructField{Name: "F" + strconv.Itoa(i), Type: f.Type, Tag: tag})
		values = append(values, reflect.NewAt(f.Type, value.Addr().UnsafePointer()).Elem())
	}

	pointer := reflect.New(reflect.StructOf(fields))
	for i, value := range values {
		pointer.Elem().Field(i).Set(value)
	}
	return pointer.Interface()
}
