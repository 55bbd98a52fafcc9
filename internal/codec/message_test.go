package codec_test

import (
	"bytes"
	"fmt"
	"math"
	"reflect"
	"strings"
	"testing"

	"github.com/fxamacker/cbor/v2"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/dynamicpb"
	"google.golang.org/protobuf/types/known/anypb"
	"google.golang.org/protobuf/types/known/durationpb"
	"google.golang.org/protobuf/types/known/structpb"
	"google.golang.org/protobuf/types/known/typepb"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"github.com/sheaf-go/sheaf/internal/codec"
	"github.com/sheaf-go/sheaf/internal/codec/protoschema"
	"github.com/sheaf-go/sheaf/internal/codec/protovalue"
)

type (
	holding[M any] struct{ M M }

	Lid struct{ Under *durationpb.Duration }

	// crate has a message in each kind of place.
	crate struct {
		*Lid
		Nil, Empty *typepb.Field
		Omitted    *typepb.Field `json:"omitted,omitempty"`
		List       []*structpb.Value
		Array      [1]*wrapperspb.Int64Value
		Map        map[int]*typepb.Field
		Tuple      struct {
			_ struct{} `cbor:",toarray"`
			N int
			M *durationpb.Duration
		}
		Next *crate `json:",omitzero"`
	}
)

func fullCrate() *crate {
	c := &crate{
		Lid:   &Lid{&durationpb.Duration{Seconds: 3}},
		Empty: &typepb.Field{},
		List:  []*structpb.Value{nil, structpb.NewBoolValue(false)},
		Array: [1]*wrapperspb.Int64Value{wrapperspb.Int64(7)},
		Map:   map[int]*typepb.Field{1: {Kind: typepb.Field_TYPE_BOOL, TypeUrl: "u"}, 2: nil},
	}
	c.Tuple.M = &durationpb.Duration{Seconds: 4}
	return c
}

func bytesOf[T any](t *testing.T, v *T) []byte {
	t.Helper()
	data, err := codec.New[T]().Append(nil, v)
	if err != nil {
		t.Fatal(err)
	}
	return data
}

func TestMessagesComeBackOnBothPaths(t *testing.T) {
	chain := fullCrate()
	chain.Next = fullCrate() // no plan reads a type inside itself
	for _, want := range []*crate{fullCrate(), chain} {
		for _, c := range []*codec.CBOR[crate]{codec.New[crate](), codec.NewSparse[crate]()} {
			data, err := c.Append(nil, want)
			var got crate
			if err != nil || c.Decode(data, &got) != nil || !bytes.Equal(bytesOf(t, &got), bytesOf(t, want)) {
				t.Fatalf("got %+v, %v", got, err)
			}
			if got.Nil != nil || got.Empty == nil || !proto.Equal(got.List[1], want.List[1]) {
				t.Errorf("got %+v", got)
			}
			if c.Exact() || c.Misreads(data) != nil {
				t.Errorf("exact: %t, misread: %q", c.Exact(), c.Misreads(data))
			}
			for n := range data {
				if c.Decode(data[:n], new(crate)) == nil {
					t.Errorf("took the first %d bytes", n)
				}
			}
		}
	}
}

// A repeated start of a saga is recognized by these bytes.
func TestBytesOfAMessageStay(t *testing.T) {
	m, _ := structpb.NewStruct(map[string]any{"b": true, "a": "x"})
	for range 20 {
		got := fmt.Sprintf("%x", bytesOf(t, &holding[[]*structpb.Struct]{[]*structpb.Struct{nil, {}, m}}))
		if want := "a1614d83f64053" + "0a080a016112031a0178" + "0a070a016212022001"; got != want {
			t.Fatalf("got %s, want %s", got, want)
		}
	}
}

func TestOnlyAStrictCodecRefusesNewFields(t *testing.T) {
	type older = holding[*wrapperspb.Int64Value] // has only the first field of a duration
	type newer struct {
		M *durationpb.Duration
		N int `cbor:",omitzero"`
	}
	strict := codec.NewSparse[older]()
	for want, v := range map[string]newer{
		"<nil>":                           {M: &durationpb.Duration{Seconds: 5}},
		"unknown field at":                {M: &durationpb.Duration{Seconds: 5}, N: 1},
		"M: found unknown field number 2": {M: &durationpb.Duration{Seconds: 5, Nanos: 1}},
	} {
		if err := strict.Decode(bytesOf(t, &v), new(older)); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("got %v, want %s", err, want)
		}
		var old older
		if err := codec.New[older]().Decode(bytesOf(t, &v), &old); err != nil || old.M.GetValue() != 5 {
			t.Fatalf("got %v, %v", old, err)
		}

		// A program passes on what it does not know itself.
		var back newer
		err := strict.Decode(bytesOf(t, &old), new(older))
		if err != nil || codec.NewSparse[newer]().Decode(bytesOf(t, &old), &back) != nil || !proto.Equal(back.M, v.M) {
			t.Errorf("got %v, %v, want %v", back, err, v)
		}
	}
}

func TestMessageThatWasStoredAsAStructIsRead(t *testing.T) {
	data, _ := cbor.Marshal(Lid{&durationpb.Duration{Seconds: 5}})
	var got Lid
	if err := codec.New[Lid]().Decode(data, &got); err != nil || got.Under.GetSeconds() != 5 {
		t.Errorf("got %v, %v", got, err)
	}
}

func TestMessageThatCouldNotBeReadIsNotWritten(t *testing.T) {
	list := &structpb.ListValue{}
	list.Values = append(list.Values, structpb.NewListValue(list))
	damaged := &structpb.Value{}
	damaged.ProtoReflect().SetUnknown([]byte{0xff})
	for want, m := range map[string]*structpb.Value{
		"cycle": list.GetValues()[0], "UTF-8": structpb.NewStringValue("\xff"), "decode": damaged,
	} {
		_, err := codec.New[crate]().Append(nil, &crate{List: []*structpb.Value{m}})
		if !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("got %v, want %s", err, want)
		}
	}
}

func TestShapeHasTheFieldsOfMessages(t *testing.T) {
	older, _ := codec.New[holding[*wrapperspb.Int64Value]]().Shape()
	newer, _ := codec.Shape(reflect.TypeFor[holding[*durationpb.Duration]]())
	if lost := codec.ShapeChanges(older, newer); lost != nil {
		t.Errorf("a new field loses %q", lost)
	}
	stored := codec.WithRemark(codec.LegendLine(codec.New[Lid]())+newer, "note")
	if lost := fmt.Sprint(codec.ShapeChanges(stored, older)); lost != "[field M.#2 int32 is gone]" {
		t.Errorf("got %s", lost)
	}
	if codec.RemarkOf(stored) != "note" || codec.WithoutCommands(stored) != newer || protoschema.LegendOf(stored) == nil {
		t.Errorf("the parts of %q get mixed up", stored)
	}
	if shape, _ := codec.New[crate]().Shape(); !strings.Contains(shape, "List[].#6{oneof}.#1[]\tlike List[]\n") {
		t.Errorf("got %s", shape)
	}
	type ofKind struct {
		Format codec.Format
		Of     Lid
	}
	for typ, want := range map[reflect.Type]string{
		reflect.TypeFor[holding[durationpb.Duration]]():   "use such a pointer",
		reflect.TypeFor[holding[*dynamicpb.Message]]():    "use such a pointer",
		reflect.TypeFor[struct{ *durationpb.Duration }](): "give it a name",
		reflect.TypeFor[map[*durationpb.Duration]int]():   "map's key",
		reflect.TypeFor[*durationpb.Duration]():           "default codec",
		reflect.TypeFor[ofKind]():                         "cannot be a kind",
	} {
		if _, faults := codec.Shape(typ); !strings.Contains(fmt.Sprint(faults), want) {
			t.Errorf("%v: got %v, want %s", typ, faults, want)
		}
	}
}

func TestLegendShowsMessagesAndLosesNothing(t *testing.T) {
	c := codec.New[crate]()
	legend := protoschema.LegendOf(codec.LegendLine(c))
	v := fullCrate()
	unknown := structpb.NewBoolValue(true)
	unknown.ProtoReflect().SetUnknown([]byte{0x78, 1})
	v.Next = &crate{List: []*structpb.Value{unknown, {}}}
	for _, odd := range []any{
		nil, math.NaN(), math.Copysign(0, -1), 1e30, "\ufffdff", map[string]any{"$hex": "00"}, map[string]any{"#1": 1},
	} {
		m, _ := structpb.NewValue(odd)
		v.Next.List = append(v.Next.List, m)
	}
	text, err := codec.ToJSON(legend.Expand(codec.WholeValue, bytesOf(t, v)))
	for _, want := range []string{
		`"Under":"3s"`, `"Nil":null`, `"Empty":{}`, `[null,false]`, `["7"]`, `[0,"4s"]`,
		`{"kind":"TYPE_BOOL","typeUrl":"u"}`,
	} {
		if !strings.Contains(string(text), want) {
			t.Errorf("got %s, %v, want %s", text, err, want)
		}
	}
	var back crate
	if err := c.FromJSON(text, &back); err != nil || !bytes.Equal(bytesOf(t, &back), bytesOf(t, v)) {
		t.Errorf("%s came back as %+v, %v", text, back, err)
	}
	if err := c.FromJSON([]byte(`{"Empty":{"nome":"a"}}`), &back); !strings.Contains(fmt.Sprint(err), "nome") {
		t.Errorf("got %v for a misspelt field", err)
	}
}

func TestJSONOfConnectorsHasProtobufsInside(t *testing.T) {
	v := fullCrate()
	const want = `{"Under":"3s","Nil":null,"Empty":{},"List":[null,false],"Array":["7"],` +
		`"Map":{"1":{"kind":"TYPE_BOOL","typeUrl":"u"},"2":null},"Tuple":{"N":0,"M":"4s"}}`
	if text, err := protovalue.ToJSON(v); string(text) != want {
		t.Errorf("got %s, %v, want %s", text, err, want)
	}
	v.Next = &crate{Omitted: &typepb.Field{Options: []*typepb.Option{{Value: &anypb.Any{TypeUrl: "un/known"}}}}}
	text, _ := protovalue.ToJSON(v)
	back, err := protovalue.FromStrictJSON[crate](text)
	if err != nil || !bytes.Equal(bytesOf(t, &back), bytesOf(t, v)) {
		t.Errorf("%s came back as %+v, %v", text, back, err)
	}
	for _, text := range []string{`{"Empty":{"nome":1}}`, `{"Empty":{},"nome":1}`} {
		_, lenient := protovalue.FromJSON[crate]([]byte(text))
		_, strict := protovalue.FromStrictJSON[crate]([]byte(text))
		if lenient != nil || !strings.Contains(fmt.Sprint(strict), "nome") {
			t.Errorf("%s: got %v and %v", text, lenient, strict)
		}
	}
	old, err := protovalue.FromJSON[crate]([]byte(`{"Under":{"seconds":3},"Empty":{"NAME":"a","more":1}}`))
	if err != nil || old.Under.GetSeconds() != 3 || old.Empty.GetName() != "a" {
		t.Errorf("got %+v, %v for the form of package json", old, err)
	}
	v.Next = v
	if _, err := protovalue.ToJSON(v); err == nil {
		t.Error("wrote a cycle")
	}
}
