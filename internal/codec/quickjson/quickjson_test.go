package quickjson

import (
	"encoding/json"
	"fmt"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/google/uuid"
	"pgregory.net/rapid"

	"github.com/sheaf-go/sheaf/internal/codec/fixedzone"
	"github.com/sheaf-go/sheaf/internal/codec/protovalue"
)

// sample has the usual parts of an event.
type sample struct {
	S      string
	K      label `json:"k_k,omitempty"`
	B      bool
	I      int64
	N      int8
	U      uint64
	F      float64
	G      float64 `json:",omitempty"`
	T      time.Time
	ID     uuid.UUID
	Raw    []byte
	P      *part
	L      []part
	Q      []*int
	M      map[string]part
	Left   int `json:"-"`
	hidden int //nolint:unused // a reader must leave it alone
}

type (
	label string
	part  struct {
		X int    `json:"x,omitempty"`
		Y string `json:"y"`
		Z []uint16
	}
)

// agree compares values and texts with those of encoding/json, and errors with those of package protovalue.
func agree[T any](t *testing.T, text string) {
	t.Helper()
	input := []byte(text)
	got, err := Decode[T](input)
	clear(input) // a connector uses its buffer again
	if _, want := protovalue.FromJSON[T]([]byte(text)); fmt.Sprint(err) != fmt.Sprint(want) {
		t.Fatalf("%.300q as %T: got the error %v, want %v", text, got, err, want)
	}
	if err != nil {
		return
	}
	var want T
	wantErr := json.Unmarshal([]byte(text), &want)
	fixedzone.Apply(reflect.ValueOf(&want))
	if wantErr != nil || !reflect.DeepEqual(got, want) {
		t.Fatalf("%.300q as %T: got %+v, want %+v and %v", text, got, got, want, wantErr)
	}
	again, err := Encode(want)
	wantAgain, wantErr := json.Marshal(&want)
	if string(again) != string(wantAgain) || fmt.Sprint(err) != fmt.Sprint(wantErr) {
		t.Fatalf("%+v: got %s and %v, want %s and %v", want, again, err, wantAgain, wantErr)
	}
}

func FuzzValuesAreThoseOfPackageJSON(f *testing.F) {
	for _, seed := range []string{
		`{"S":"a\u00e9<\ud83d\ude00\n\u2028","k_k":"v","B":true,"I":-9223372036854775808,"N":127,"U":18446744073709551615,"F":1e-7,"G":3.4e38}`,
		`{"T":"2026-01-02T03:04:05.5+01:00","ID":"6ba7b810-9dad-11d1-80b4-00c04fd430c8","Raw":"AQID","P":{"x":1},"Q":[1,null],"M":{"b":{},"a":{"y":""}}}`,
		`{"L":[{"x":1,"Z":[1,2]},{"x":2}],"L":[{"y":"y"}],"l":[{},{}],"P":{"x":1},"P":{"y":""},"M":{"a":{"x":1}},"M":{"a":{"y":"b"}},"Q":[1],"Q":[null]}`,
		`{"ſ":"long s","K_K":"v","kk":"","\u0049":1,"Left":1,"hidden":2,"other":[{"a":[1.5e3,"\"",null]}],"S":null} `,
		`{"L":[{"Z":[0]},{}],"L":[],"L":[null]}`, `{"L":[{"x":1}],"l":[ ],"L":[{}]}`,
		`{"I":1.0}`, `{"I":01}`, `{"N":128}`, `{"U":-0}`, `{"F":-0,"I":1}`, `{"F":1e999}`, `{"S":"a"}x`, "{\"S\":\"\x00\"}", "{\"S\":\"a\"}\x00", `{"S":"a",}`,
		`{"I":1,"x":tru}`, `{"I":1,"x":"\q"}`, `{"I":1,"x":[1 2]}`, `{"T":"2026-01-02T3:04:05,5+24:00"}`, `{"T":"\u0032026-01-02T03:04:05Z"}`,
		`{"Raw":"AQ\nID"}`, `{"Raw":[1,2]}`, `{"ID":null,"T":null,"I":1}`, `{"level":"info"}`, `null`, ``, `[]`, `"text"`, `[1.5]`,
	} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, text string) {
		agree[sample](t, text)
		agree[*part](t, text)
		agree[string](t, text)
		agree[[]float64](t, text)
		agree[map[string]string](t, text)
	})
}

func TestDeepInputIsRefused(t *testing.T) {
	for depth, refused := range map[int]bool{9_999: false, 10_000: true, 10_001: true, 5_000_000: true} {
		text := `{"I":1,"other":` + strings.Repeat("[", depth) + strings.Repeat("]", depth) + `}`
		if _, err := Decode[sample]([]byte(text)); (err != nil) != refused {
			t.Errorf("%d levels: got %v, want a refusal: %t", depth, err, refused)
		}
	}
}

func TestAnyFlatStructAgreesWithPackageJSON(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		of := drawFlatType(t)
		v := reflect.New(of)
		for _, field := range v.Elem().Fields() {
			drawScalar(t, field)
		}
		text, err := json.Marshal(v.Interface())
		if err != nil {
			t.Fatal(err)
		}
		if got := flatOf(of).encode(v.UnsafePointer()); got != nil && string(got) != string(text) {
			t.Fatalf("%v: got %s, want %s", of, got, text)
		}
		got := reflect.New(of)
		if flatOf(of).read(text, got.UnsafePointer()) && !got.Elem().Equal(v.Elem()) {
			t.Fatalf("%s as %v: got %+v, want %+v", text, of, got.Elem(), v.Elem())
		}
	})
}

func drawFlatType(t *rapid.T) reflect.Type {
	fields := make([]reflect.StructField, rapid.IntRange(1, 4).Draw(t, "fields"))
	for i := range fields {
		tag := rapid.SampledFrom([]string{"", fmt.Sprint("a_long-key", i)}).Draw(t, "tag")
		leaf := rapid.SampledFrom([]any{false, "", label(""), int64(0), time.Second}).Draw(t, "leaf")
		fields[i] = reflect.StructField{
			Name: fmt.Sprint("F", i), Type: reflect.TypeOf(leaf), Tag: reflect.StructTag(`json:"` + tag + `"`),
		}
	}
	return reflect.StructOf(fields)
}

func drawScalar(t *rapid.T, v reflect.Value) {
	switch {
	case v.CanInt():
		v.SetInt(rapid.Int64().Draw(t, "int"))
	case v.Kind() == reflect.Bool:
		v.SetBool(rapid.Bool().Draw(t, "bool"))
	default:
		v.SetString(drawText(t))
	}
}

// drawText draws text that need not be UTF-8.
func drawText(t *rapid.T) string {
	return rapid.String().Draw(t, "text") + string(rapid.SliceOfN(rapid.Byte(), 0, 2).Draw(t, "bytes"))
}
