package codec_test

import (
	"bytes"
	"testing"

	"github.com/fxamacker/cbor/v2"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/structpb"
	"google.golang.org/protobuf/types/known/typepb"

	"github.com/sheaf-go/sheaf/internal/codec"
	"github.com/sheaf-go/sheaf/internal/codec/protovalue"
)

// expectOldReaders lasts until the end of a test, which must not be parallel.
func expectOldReaders(t *testing.T) {
	var readers protovalue.OldReaders
	readers.Expect()
	t.Cleanup(readers.Gone)
}

func TestLegacyFormLosesNothing(t *testing.T) {
	expectOldReaders(t)
	want := fullCrate() // one of its messages has a oneof
	want.Next = fullCrate()
	for _, strict := range []bool{true, false} {
		if !strict { // see TestStrictOldReaderGetsNoKeyThatItLacks
			want.Map[1].ProtoReflect().SetUnknown([]byte{0x78, 1})
		}
		c := codec.NewAdapting[crate](strict)
		data, err := c.Append([]byte("front"), want)
		if err != nil {
			t.Fatal(err)
		}
		data = bytes.TrimPrefix(data, []byte("front"))
		if bytes.Equal(data, bytesOf(t, want)) {
			t.Errorf("got %x, want the legacy form", data)
		}
		var got crate
		if err := c.Decode(data, &got); err != nil || !bytes.Equal(bytesOf(t, &got), bytesOf(t, want)) {
			t.Errorf("got %+v, %v, want %+v", got, err, want)
		}
	}
}

func TestOldReaderGetsTheKnownFieldsOfAMessage(t *testing.T) {
	expectOldReaders(t)
	sent := holding[*typepb.Field]{&typepb.Field{Name: "a", Options: []*typepb.Option{{Name: "b"}}}}
	want := proto.Clone(sent.M)
	sent.M.GetOptions()[0].ProtoReflect().SetUnknown([]byte{0x78, 1})
	data, err := codec.NewAdapting[holding[*typepb.Field]](false).Append(nil, &sent)
	if err != nil {
		t.Fatal(err)
	}
	var got holding[*typepb.Field]
	if err := cbor.Unmarshal(data, &got); err != nil || !proto.Equal(got.M, want) {
		t.Errorf("got %v, %v, want %v", got.M, err, want)
	}
}

func TestStrictOldReaderGetsNoKeyThatItLacks(t *testing.T) {
	expectOldReaders(t)
	sent := holding[*typepb.Field]{&typepb.Field{Name: "a"}}
	sent.M.ProtoReflect().SetUnknown([]byte{0x78, 1})
	data, err := codec.NewAdapting[holding[*typepb.Field]](true).Append(nil, &sent)
	if err != nil {
		t.Fatal(err)
	}
	strict, err := cbor.DecOptions{ExtraReturnErrors: cbor.ExtraDecErrorUnknownField}.DecMode()
	if err != nil {
		t.Fatal(err)
	}
	var got holding[*typepb.Field]
	if err := strict.Unmarshal(data, &got); err != nil || got.M.GetName() != "a" {
		t.Errorf("got %v, %v, want the name a", got.M, err)
	}
}

// Release v0.4.0 refused to write such a message, and v0.5.0 reads it only in its wire form.
func TestMessageWithAOneofKeepsItsWireForm(t *testing.T) {
	expectOldReaders(t)
	sent := holding[*structpb.Value]{structpb.NewBoolValue(true)}
	got, err := codec.NewAdapting[holding[*structpb.Value]](false).Append(nil, &sent)
	if want := bytesOf(t, &sent); err != nil || !bytes.Equal(got, want) {
		t.Errorf("got %x, %v, want %x", got, err, want)
	}
}
