package codec_test

import (
	"bytes"
	"reflect"
	"strings"
	"testing"

	"google.golang.org/protobuf/types/known/durationpb"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"github.com/sheaf-go/sheaf/internal/codec"
)

type (
	keptIn[T any] struct {
		Of     struct{ Kind *T }
		Format codec.Format `cbor:",omitzero"`
		kept   *codec.Kept
	}
	onlyA    struct{ A int }
	bothAB   struct{ A, B int }
	keepingA struct {
		codec.Unknown
		A int
	}
)

func linesOf[T any]() string {
	shape, _ := codec.Shape(reflect.TypeFor[T]())
	return shape
}

func TestUnkeepableNamesTheFieldAndTheRemedy(t *testing.T) {
	const command, message = "(K.c)\tstruct\n", "(K.c)\tprotobuf message\n"
	const oneof = "M\tprotobuf message\nM.#1{oneof}\tbool\n"
	strict, _ := codec.NewStrict[keepingA]().Shape()
	for _, c := range [][3]string{
		{linesOf[onlyA](), linesOf[keepingA](), ""},
		{linesOf[keepingA](), linesOf[bothAB](), ""},
		{strict, linesOf[bothAB](), "field B is new in a state that is no entity: give its struct"},
		{linesOf[keptIn[[]onlyA]](), linesOf[keptIn[[]bothAB]](), "Of.Kind[].B is new in the elements of a list: give"},
		{linesOf[map[keepingA]int](), linesOf[map[bothAB]int](), "{key}.B is new in the key of a map"},
		{linesOf[[]*wrapperspb.Int64Value](), linesOf[[]*durationpb.Duration](), ""},
		{command, command + "(K.c).Items[]\tbool\n(K.d)\tstruct", ""},
		{command + "(K.c).Url\tbool", command + "(K.c).Url\tbool\n(K.c).URL\tbool", "only in case"},
		{command + "(K.c).Öl[]\tbool", command + "(K.c).Öl[]\tbool\n(K.c).öL\tbool", "only in case"},
		{command + "(K.c).Urls\tbool", command + "(K.c).Urls\tbool\n(K.c).URL\tbool", ""},
		{message, message + "(K.c).#1\tbool", "add a new command instead"},
		{oneof, oneof + "M.#2{oneof}\tbool", "M.#2 is new in a oneof"},
	} {
		got := strings.Join(codec.Irreversible(c[0], c[1], false), "; ")
		if !strings.Contains(got, c[2]) || c[2] == "" && got != "" {
			t.Errorf("from %q to %q: got %q, want %q", c[0], c[1], got, c[2])
		}
	}
}

func TestUnknownChangesNoTypeAndNoByte(t *testing.T) {
	without, _ := codec.New[onlyA]().Append(nil, &onlyA{1})
	with, err := codec.New[keepingA]().Append(nil, &keepingA{A: 1})
	changes := codec.ShapeChanges(linesOf[keepingA](), linesOf[onlyA]())
	if err != nil || !bytes.Equal(with, without) || changes != nil {
		t.Errorf("got %x, %v and the changes %q, want %x", with, err, changes, without)
	}
}

func TestOnlyAWriterKeepsUnknownFields(t *testing.T) {
	var newer keptIn[bothAB]
	newer.Of.Kind = &bothAB{1, 2}
	data, _ := codec.New[keptIn[bothAB]]().Append(nil, &newer)
	for c, keeps := range map[*codec.CBOR[keptIn[onlyA]]]bool{
		codec.New[keptIn[onlyA]](): true, codec.NewForgetful[keptIn[onlyA]](): false,
	} {
		var older keptIn[onlyA]
		if err := c.Decode(data, &older); err != nil || (older.kept != nil) != keeps {
			t.Errorf("got %v and %v, want it to keep: %v", older.kept, err, keeps)
		}
	}
}

func TestRememberedReplyWithANewFieldIsRead(t *testing.T) {
	data, _ := codec.New[bothAB]().Append(nil, &bothAB{1, 2})
	if got := codec.New[onlyA]().Misreads(data); got != nil {
		t.Error(got)
	}
}
