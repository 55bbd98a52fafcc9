package quickjson

import (
	"encoding/json"
	"encoding/json/jsontext"
	"log/slog"
	"reflect"
	"strings"
	"testing"
	"time"
	"unsafe"
)

type row struct {
	S label `json:"s"`
	I int64
	B bool
	D time.Duration
}

const rowText = `{"s":"a b","I":-12,"B":true,"D":0}`

func TestFlatStructsNeedNoLibrary(t *testing.T) {
	var got row
	f := flatOf(reflect.TypeFor[row]())
	if !f.decode([]byte(rowText), unsafe.Pointer(&got)) || got != (row{"a b", -12, true, 0}) {
		t.Errorf("got %+v from %s", got, rowText)
	}
	if text := f.encode(unsafe.Pointer(&got)); string(text) != rowText {
		t.Errorf("got %s, want %s", text, rowText)
	}
}

// hidden has only the method of encoding/json/v2.
type hidden string

func (hidden) MarshalJSONTo(e *jsontext.Encoder) error { return e.WriteToken(jsontext.Null) }

func TestOtherTypesAreNotFlat(t *testing.T) {
	type omitted struct {
		A int `json:",omitempty"`
	}
	type left struct {
		A int `json:"-"`
	}
	type quoted struct {
		A int `json:",string"`
	}
	type twice struct {
		A int `json:"B"`
		B int
	}
	for _, v := range []any{
		omitted{},
		left{},
		quoted{},
		twice{},
		&row{},
		struct{}{},
		time.Time{},
		struct{ A int32 }{},
		struct{ row }{},
		struct{ Ä int }{},
		struct{ A any }{},
		struct{ N json.Number }{},
		struct{ L slog.Level }{},
		struct{ H hidden }{},
	} {
		if flatOf(reflect.TypeOf(v)) != nil {
			t.Errorf("%T is flat", v)
		}
	}
}

func FuzzFlatStructsAgree(f *testing.F) {
	f.Add(`{"s":"","I":0,"B":false,"D":0}`)
	for old, others := range map[string][]string{
		"a b": {`\"`, `\\`, `\u0041`, "<", ">", "&", "é", "\x00", "\x7f", "\xff", `"`},
		"-12": {
			"", "-", "-0", "01", "+1", "1.0", "1e2", "null", `"1"`, "9223372036854775807",
			"9223372036854775808", "-9223372036854775808", "9999999999999999999", "18446744073709551617",
		},
		"true": {"false", "tru", "truer", "1"},
		"}":    {"", "} ", "}}", ",}", `,"I":1}`},
	} {
		for _, other := range others {
			f.Add(strings.Replace(rowText, old, other, 1))
		}
	}
	f.Fuzz(func(t *testing.T, text string) {
		flatOf(reflect.TypeFor[row]()).rest.Store(0)
		agree[row](t, text)
	})
}
