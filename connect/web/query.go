package web

import (
	"encoding"
	"errors"
	"fmt"
	"maps"
	"math"
	"net/url"
	"reflect"
	"slices"
	"strconv"

	"github.com/sheaf-go/sheaf/internal/codec/jsonschema"
	"github.com/sheaf-go/sheaf/internal/codec/protovalue"
)

// malformed is a client's mistake, which gets the code invalid and this text.
type malformed string

func (m malformed) Error() string { return string(m) }

// parameter is a field of the struct that holds a query.
type parameter struct {
	name  string
	index []int
	value reflect.Type // without its pointer
}

// parametersOf panics unless a type can hold a query.
func parametersOf(query reflect.Type) (all []parameter) {
	if query.Kind() != reflect.Struct {
		panic(fmt.Sprintf("web.Get: the query is %v: use a struct, or struct{} for none", query))
	}
	if jsonschema.ReadOnly().IsDeclaredIn(query) {
		panic(fmt.Sprintf("web.Get: the query %v has a read-only field, which no hook could set: remove it", query))
	}
	fields := protovalue.JSONFields(query)
	for _, name := range slices.Sorted(maps.Keys(fields)) {
		p := parameter{name: name, index: fields[name].Index, value: fields[name].Type}
		if p.value.Kind() == reflect.Pointer {
			p.value = p.value.Elem()
		}
		isText := reflect.PointerTo(p.value).Implements(reflect.TypeFor[encoding.TextUnmarshaler]())
		if !isText && !jsonschema.IsScalar(p.value) {
			panic(fmt.Sprintf("web.Get: the parameter %s is %v: use a string, a number or a bool", name, p.value))
		}
		if _, err := reflect.Zero(query).FieldByIndexErr(p.index); err != nil {
			panic(fmt.Sprintf("web.Get: the parameter %s is in an embedded pointer: embed the struct itself", name))
		}
		all = append(all, p)
	}
	return all
}

// readQuery ignores parameters that it does not know, since links and caches add some.
func readQuery(raw string, known []parameter, into reflect.Value) error {
	given, err := url.ParseQuery(raw)
	if err != nil && len(known) > 0 { // a filter must not vanish in silence
		return malformed("the query is not encoded as that of a URL")
	}
	for _, p := range known {
		texts := given[p.name]
		if len(texts) > 1 || len(texts) == 1 && parseInto(into.FieldByIndex(p.index), texts[0]) != nil {
			return malformed(fmt.Sprintf("the parameter %s must be %s, and come once", p.name, wordsFor(p.value)))
		}
	}
	return nil
}

// wordsFor names the values of a parameter.
func wordsFor(t reflect.Type) string {
	schema := new(jsonschema.Set).Input(t)
	if schema["maximum"] != nil {
		return fmt.Sprintf("a whole number from %v to %v", schema["minimum"], schema["maximum"])
	}
	return fmt.Sprint("a valid ", t)
}

var errNotFinite = errors.New("the number is not finite")

func parseInto(v reflect.Value, text string) error {
	if v.Kind() == reflect.Pointer {
		v.Set(reflect.New(v.Type().Elem()))
		v = v.Elem()
	}
	switch own, hasMethod := reflect.TypeAssert[encoding.TextUnmarshaler](v.Addr()); {
	case hasMethod:
		return own.UnmarshalText([]byte(text))
	case v.Kind() == reflect.Bool:
		is, err := strconv.ParseBool(text)
		v.SetBool(is)
		return err
	case v.CanInt():
		return parseInt(v, text)
	case v.CanUint():
		n, err := strconv.ParseUint(text, 10, v.Type().Bits())
		v.SetUint(n)
		return err
	case v.CanFloat():
		x, err := strconv.ParseFloat(text, v.Type().Bits())
		if math.IsNaN(x) || math.IsInf(x, 0) {
			return errNotFinite
		}
		v.SetFloat(x)
		return err
	}
	v.SetString(text)
	return nil
}

func parseInt(v reflect.Value, text string) error {
	n, err := strconv.ParseInt(text, 10, v.Type().Bits())
	v.SetInt(n)
	return err
}
