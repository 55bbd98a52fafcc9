package written_test

import (
	"math"
	"math/big"
	"strings"
	"time"

	"github.com/google/uuid"
	"google.golang.org/protobuf/types/known/anypb"
	"google.golang.org/protobuf/types/known/durationpb"
	"google.golang.org/protobuf/types/known/structpb"
	"google.golang.org/protobuf/types/known/timestamppb"
	"google.golang.org/protobuf/types/known/typepb"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"github.com/sheaf-go/sheaf"
)

// The types are few, since each one compiles all connectors again. Each takes another way through
// the encoders.
type (
	// flat needs no library of JSON.
	flat struct {
		Name  string `json:"name"`
		Count int64
		Done  bool
	}

	// plain has what the quick library of JSON may write.
	plain struct {
		Share   float64
		At      time.Time
		ID      uuid.UUID
		Wait    time.Duration
		Bytes   []byte
		List    []flat
		ByName  map[string]int
		Pointer *uint8
		Left    string `json:"left,omitempty"`
	}

	// odd is left to package json.
	odd struct {
		flat
		Small    float32
		Big      *big.Int
		Pair     [2]int8
		ByNumber map[int]string
		Quoted   int `json:",string"`
	}

	// mixed has protobuf messages in each kind of place.
	mixed struct {
		Note   string                          `json:",omitempty"`
		At     *timestamppb.Timestamp          `json:",omitempty"`
		Type   *typepb.Type                    `json:",omitempty"`
		Number *wrapperspb.Int64Value          `json:",omitempty"`
		Value  *structpb.Value                 `json:",omitempty"` // a oneof
		Object *structpb.Struct                `json:",omitempty"`
		Any    *anypb.Any                      `json:",omitempty"`
		List   []*typepb.Field                 `json:",omitempty"`
		ByName map[string]*durationpb.Duration `json:",omitempty"`
		Next   *mixed                          `json:",omitempty"`
		When   time.Time                       `json:",omitzero"`
	}
)

// awkward is a text that encoders escape in different ways.
const awkward = "<a&b> \"ü\"\n\u2028"

func flats() map[string]flat {
	return map[string]flat{"zero": {}, "simple": {"ann", -7, true}, "escapes": {awkward, math.MaxInt64, false}}
}

func plains() map[string]plain {
	return map[string]plain{
		"zero":  {},
		"empty": {Bytes: []byte{}, List: []flat{}, ByName: map[string]int{}, Pointer: new(uint8)},
		"large": {Share: 1e21, At: time.Unix(60, 0).UTC()},
		"full": {
			Share:  0.1,
			At:     time.Date(2020, 1, 2, 3, 4, 5, 6, time.FixedZone("", 90*60)),
			ID:     uuid.MustParse("01234567-89ab-cdef-0123-456789abcdef"),
			Wait:   time.Second,
			Bytes:  []byte{0, 0xff},
			List:   []flat{{Name: "ann"}},
			ByName: map[string]int{"b": 1, "aa": 2, "a": 3},
			Left:   awkward,
		},
	}
}

func odds() map[string]odd {
	return map[string]odd{
		"zero": {},
		"full": {
			flat:     flat{Name: awkward},
			Small:    0.1,
			Big:      new(big.Int).Lsh(big.NewInt(1), 70),
			Pair:     [2]int8{-1, 1},
			ByNumber: map[int]string{10: "a", 9: "b", -1: "c"},
			Quoted:   5,
		},
	}
}

func messages() map[string]*typepb.Type {
	field := &typepb.Field{Kind: typepb.Field_TYPE_BOOL, Number: 1, JsonName: awkward}
	return map[string]*typepb.Type{
		"empty": {},
		"full":  {Name: "t", Fields: []*typepb.Field{field}, Syntax: typepb.Syntax_SYNTAX_PROTO3},
	}
}

func mixeds() map[string]mixed {
	at := &timestamppb.Timestamp{Seconds: 60, Nanos: 5}
	return map[string]mixed{
		"zero":    {},
		"escapes": {Note: awkward},
		"times":   {At: at, When: time.Unix(60, 0).UTC()},
		"empty":   {Type: &typepb.Type{}, List: []*typepb.Field{}},
		"enums":   {Type: messages()["full"]},
		"wrapper": {Number: wrapperspb.Int64(math.MaxInt64)},
		"oneof":   {Value: structpb.NewStringValue("a")},
		"any":     {Any: &anypb.Any{TypeUrl: "un/known", Value: []byte{8, 1}}},
		"list":    {List: []*typepb.Field{nil, {}, {TypeUrl: "u"}}},
		"map":     {ByName: map[string]*durationpb.Duration{"b": {Seconds: 1}, "a": nil}},
		"nested":  {Next: &mixed{At: at}},
	}
}

func letters() map[string]sheaf.DeadLetter[mixed] {
	return map[string]sheaf.DeadLetter[mixed]{
		"event":  {Source: "desk", Position: 1, Reason: "no", Event: new(mixeds()["times"])},
		"record": {Source: "desk", Data: []byte("{"), Headers: []sheaf.Header{{Name: "h"}}},
	}
}

// texts returns the JSON that the readers are to take for a [mixed].
func texts() map[string]string {
	const depth = 250
	return map[string]string{
		"protobuf's form":       `{"At":"1970-01-01T00:01:00Z","List":[{"kind":"TYPE_BOOL"}],"Value":"a"}`,
		"legacy form":           `{"At":{"seconds":60},"List":[{"kind":8,"type_url":"u"}],"Number":{"value":5}}`,
		"other case":            `{"at":{"SECONDS":60},"list":[{"Name":"a"}]}`,
		"extra key":             `{"At":{"seconds":60,"zone":"UTC"}}`,
		"extra key in a map":    `{"ByName":{"a":{"seconds":1,"unit":"s"}}}`,
		"extra key in an any":   `{"Any":{"type_url":"un/known","value":"CAE=","more":1}}`,
		"extra key and a time":  `{"At":{"seconds":60,"zone":"UTC"},"Next":{"When":"2020-01-02 03:04:05"}}`,
		"skipped key":           `{"List":[{"name":"a","typeUrl":5}]}`,
		"skipped hex":           `{"Note":"a","At":{"$hex":"no"}}`,
		"repeated key":          `{"At":{"seconds":1,"seconds":60}}`,
		"repeated message":      `{"At":{"seconds":60},"At":{"nanos":5}}`,
		"key in camel case":     `{"List":[{"name":"a","typeUrl":"u"}]}`,
		"object with a key":     `{"Object":{"fields":{}}}`,
		"null in a list":        `{"Type":{"oneofs":[null,"a"],"fields":[null]}}`,
		"number as a text":      `{"At":{"seconds":"60"}}`,
		"number with a point":   `{"At":{"seconds":60.0,"zone":"UTC"}}`,
		"many levels":           strings.Repeat(`{"Next":`, depth) + `{"Note":"a"}` + strings.Repeat(`}`, depth),
		"wrong in either form":  `{"At":{"seconds":true}}`,
		"without any known key": `{"level":"info"}`,
	}
}
