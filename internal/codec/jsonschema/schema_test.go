package jsonschema_test

import (
	"encoding/json"
	"net/http"
	"net/netip"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf/internal/codec/jsonschema"
)

type (
	tree   map[string]tree
	money  struct{}
	level  uint8
	base   struct{ Name string }
	Cookie struct{}
)

func (money) MarshalJSON() ([]byte, error) { return []byte(`"1.50"`), nil }
func (level) MarshalText() ([]byte, error) { return []byte("high"), nil }

func TestSchemasFollowPackageJSON(t *testing.T) {
	const ref = `{"$ref":"#/components/schemas/`
	for want, value := range map[string]any{
		`{"format":"date-time","type":"string"}`:                                time.Time{},
		`{"type":["string","null"]}`:                                            new(netip.Addr),
		`{"maximum":127,"minimum":-128,"type":"integer"}`:                       int8(0),
		`{"contentEncoding":"base64","format":"byte","type":["string","null"]}`: []byte{},
		`{"items":{"type":"string"},"type":["array","null"]}`:                   []level{},
		`{"additionalProperties":{},"type":["object","null"]}`:                  map[int]any{},
		`{"anyOf":[` + ref + `Money"},{"type":"null"}]}`:                        new(money),
		ref + `Tree"}`: tree{},

		`{"properties":{"Name":{"type":"string"}},"required":[],"type":"object"}`: struct{ *base }{},
		`"n":{"pattern":"^-?[0-9]+$","type":["string","null"]}},"required":["n"]`: struct {
			N *int64 `json:"n,string"`
		}{},
		`"A":` + ref + `Cookie"},"B":` + ref + `HttpCookie"}`: struct {
			A Cookie
			B http.Cookie
		}{},
	} {
		got, err := json.Marshal(new(jsonschema.Set).Output(reflect.TypeOf(value)))
		if err != nil || !strings.Contains(string(got), want) {
			t.Errorf("%T: got %s, %v, want %s", value, got, err, want)
		}
	}
}

func TestOwnMethodCountsOnlyForItsDirection(t *testing.T) {
	if got := new(jsonschema.Set).Input(reflect.TypeFor[level]()); got["type"] != "integer" {
		t.Errorf("a type that only writes itself is read as %v", got)
	}
}
