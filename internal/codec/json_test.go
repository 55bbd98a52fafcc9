package codec_test

import (
	"bytes"
	"encoding/json"
	"math"
	"math/big"
	"net/netip"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/google/uuid"

	"github.com/sheaf-go/sheaf/internal/codec"
)

func TestJSONBringsEveryValueBack(t *testing.T) {
	forSamples(t, func(s sample) {
		for _, c := range []*codec.Dynamic{s.usual, s.sparse} {
			text, err := codec.ToJSON(s.encode(c))
			s.require(err == nil && json.Valid(text), "to JSON: %s, %v", text, err)
			got := s.fresh()
			err = c.FromJSON(text, got)
			s.require(err == nil, "from %s: %v", text, err)
			s.require(identical(s.value, got), "%s came back as %+v", text, got.Elem())
		}
	})
}

// purchase has a field for each way in which JSON is read.
type purchase struct {
	ID      uuid.UUID
	Color   *color
	Price   float32 `cbor:"1,keyasint" json:"price_eur"`
	Count   uint64
	Small   int8
	At      time.Time
	Big     *big.Int
	Raw     []byte
	Code    [2]byte
	Extra   json.RawMessage
	Lines   []receipt
	Pair    listed
	ByID    map[int]string
	ByName  map[string]float64
	ByColor map[color]bool
	ByHost  map[netip.Addr]bool
	Own     verbatim
	Fragile fragile
	Thicket thicket
}

func TestJSONIsReadable(t *testing.T) {
	v := purchase{
		Price: 5, Count: math.MaxUint64, Raw: []byte{0, 255}, Lines: []receipt{},
		ByID: map[int]string{-7: "<\xff"}, ByName: map[string]float64{"$ref": math.Inf(-1)},
	}
	const want = `{"#1":5.0,"Raw":{"$hex":"00ff"},"ByID":{"#-7":"<` + "\ufffd" + `ff"},` +
		`"Count":18446744073709551615,"Lines":[],"ByName":{"$ref":{"$float":"-Inf"}}}`
	got, err := codec.ToJSON(encoded(t, codec.NewSparse[purchase](), v))
	if err != nil || string(got) != want {
		t.Errorf("got %s, %v, want %s", got, err, want)
	}
}

const typed = `{"id": "00000000-0000-0000-0000-000000000007", "Color": "red", "price_eur": 5, "Big": 7,
	"At": "2001-02-03T04:05:06Z", "Raw": "AP8=", "Code": [1, 2], "Extra": {"a": [1]}, "Pair": {"B": 2},
	"ByID": {"-7": "a"}, "ByName": {"#5": 0.1, "$hex": "+Inf"}, "ByColor": {"red": true, "2": true},
	"ByHost": {"::1": true}}`

func TestJSONMayBeWhatAPersonWrites(t *testing.T) {
	want := purchase{
		ID: uuid.UUID{15: 7}, Color: new(color(1)), Price: 5, Big: big.NewInt(7),
		At: time.Date(2001, 2, 3, 4, 5, 6, 0, time.UTC), Raw: []byte{0, 255}, Code: [2]byte{1, 2},
		Extra: []byte(`{"a": [1]}`), Pair: listed{B: 2}, ByID: map[int]string{-7: "a"},
		ByName: map[string]float64{"#5": 0.1, "$hex": math.Inf(1)}, ByColor: map[color]bool{1: true, 2: true},
		ByHost: map[netip.Addr]bool{netip.IPv6Loopback(): true},
	}
	var got purchase
	err := codec.NewSparse[purchase]().FromJSON([]byte(typed), &got)
	if err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, %v, want %+v", got, err, want)
	}
}

func TestWrongJSONIsRefusedByName(t *testing.T) {
	c := codec.New[purchase]()
	for text, want := range map[string]string{
		`{"Lines": [{}, {"Euros": 1}]}`: "field Lines[1].Euros: codec_test.receipt has no such field",
		`{"Lines": [{"Cents": "1"}]}`:   "field Lines[0].Cents: got a text, want an integer",
		`{"Count": 1, "count": 2}`:      "field count: it is given twice",
		`{"Count": 1.5}`:                "field Count: got a float",
		`{"Count": null}`:               "field Count: got null",
		`{"Count": -1}`:                 "field Count: ",
		`{"Small": 128}`:                "field Small: ",
		`{"Price": 1e39}`:               "is not a float32",
		`{"Color": "blue"}`:             "field Color: no such color",
		`{"ID": "7"}`:                   "field ID: invalid UUID",
		`{"At": 5}`:                     "field At: ",
		`{"Code": {"$hex": "010203"}}`:  "field Code: got 3 elements, want 2",
		`{"Raw": {"$hex": 1}}`:          "field Raw: $hex wants",
		`{"Pair": [1]}`:                 "field Pair: got 1 elements",
		`{"Lines": {"$cbor": "81a0"}}`:  "field Lines: got a map",
		`{"ByID": {"x": ""}}`:           "field ByID[key x]: got a text",
		`{"Own": {"$cbor": "0101"}}`:    "field Own: it is not one value",
		`{"Fragile": {"$hex": ""}}`:     "field Fragile: panic",
		`[]`:                            "the value: got a list",
		`{} {}`:                         "more follows",
		`{"Count": 1`:                   "unexpected end of JSON input",
		"{\"ByID\": {\"1\": \"\xff\"}}": "not UTF-8",
		strings.Repeat("[", 140_000):    "exceeded max depth",
	} {
		v := purchase{Small: 1}
		err := c.FromJSON([]byte(text), &v)
		if err == nil || !strings.Contains(err.Error(), want) || v.Small != 1 {
			t.Errorf("%.50s: %v, want the value unchanged and an error with %q", text, err, want)
		}
	}
}

// FuzzJSON takes its input as JSON and as CBOR. Neither panics, and what is accepted comes back.
func FuzzJSON(f *testing.F) {
	c, raw := codec.NewSparse[purchase](), codec.New[verbatim]()
	f.Add([]byte(typed))
	f.Add([]byte(`{"Own": {"$tag": [4, {"#[1.0]": {"$cbor": "f0"}}]}, "Thicket": {"#1": {"a": {"Kids": []}}}}`))
	f.Add([]byte("\xa2\x01\xc2\x49123456789\xa1\x41a\xf9\x7e\x00\x82\x61\xff\x18\x01"))
	f.Fuzz(func(t *testing.T, input []byte) {
		c.Misreads(input)
		_ = c.FromJSON(input, new(purchase))
		text, err := codec.ToJSON(input)
		var want, got verbatim
		if err != nil || raw.Decode(bytes.Clone(input), &want) != nil {
			return
		}
		if err := raw.FromJSON(text, &got); err != nil || got != want {
			t.Errorf("%x came back from %s as %x, %v", input, text, got.encoded, err)
		}
	})
}
