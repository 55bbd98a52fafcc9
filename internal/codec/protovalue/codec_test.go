package protovalue_test

import (
	"strings"
	"testing"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/durationpb"
	"google.golang.org/protobuf/types/known/structpb"

	"github.com/sheaf-go/sheaf/internal/codec/protovalue"
)

func TestWhatIsEncodedComesBack(t *testing.T) {
	nested := func(levels int) *structpb.Value {
		v := structpb.NewBoolValue(true)
		for range levels {
			v = structpb.NewStructValue(&structpb.Struct{Fields: map[string]*structpb.Value{"": v}})
		}
		return v
	}
	cycle := nested(1)
	cycle.GetStructValue().Fields["again"] = cycle
	codec := protovalue.NewCodec[*structpb.Value]()
	for v, fits := range map[*structpb.Value]bool{nil: true, {}: true, nested(1999): true, nested(2000): false, cycle: false, structpb.NewStringValue("\xff"): false} {
		var back *structpb.Value
		if text, err := codec.Append(nil, &v); (err == nil) != fits {
			t.Errorf("got %v, want success: %t", err, fits)
		} else if fits && (codec.Decode(text, &back) != nil || !proto.Equal(v, back)) {
			t.Errorf("%d bytes came back as another value", len(text))
		}
	}
}

func TestShapeHasNumbersAndNoNames(t *testing.T) {
	got := protovalue.NewCodec[durationpb.Duration]().Untyped().Shape()
	if want := "#1\tint64\n#2\tint32\n.\tprotobuf message"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
	type embeds struct {
		*durationpb.Duration
		Lost int
	}
	if protovalue.Is[embeds]() || protovalue.Is[*embeds]() || protovalue.Is[proto.Message]() {
		t.Error("a type that only has the methods of a message is taken for one")
	}
}

func TestJSONFollowsProtobufsMapping(t *testing.T) {
	d, err := protovalue.FromJSON[*durationpb.Duration]([]byte(`"3s"`))
	if text, _ := protovalue.ToJSON(d); err != nil || d.GetSeconds() != 3 || string(text) != `"3s"` {
		t.Errorf("got %v, %v and %s", d, err, text)
	}
	if _, err := protovalue.FromStrictJSON[struct{ Cents int }]([]byte(`{"cent":1}`)); err == nil || !strings.Contains(err.Error(), "cent") {
		t.Errorf("got %v for a misspelt field", err)
	}
}
