package protoschema_test

import (
	"bytes"
	"testing"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protodesc"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/known/apipb"
	"google.golang.org/protobuf/types/known/structpb"
	"google.golang.org/protobuf/types/known/timestamppb"
	"google.golang.org/protobuf/types/known/typepb"

	"github.com/sheaf-go/sheaf/internal/codec/protoschema"
	"github.com/sheaf-go/sheaf/internal/codec/protovalue"
)

func TestStoredDescriptorsGiveTheJSONOfTheGeneratedTypes(t *testing.T) {
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	tree, err := structpb.NewValue(map[string]any{"list": []any{0, nil, "a"}, "no": false})
	must(err)
	for _, m := range []proto.Message{
		tree, // maps, oneofs and recursion
		&timestamppb.Timestamp{Seconds: 60},
		&typepb.Field{Kind: 99, Cardinality: typepb.Field_CARDINALITY_REPEATED, TypeUrl: "u"},
		&apipb.Api{Methods: []*apipb.Method{{Name: "m"}}, Syntax: typepb.Syntax_SYNTAX_PROTO3}, // imports
		protodesc.ToFileDescriptorProto(typepb.File_google_protobuf_type_proto),                // proto2
	} {
		of := m.ProtoReflect().Descriptor()
		described, err := protovalue.Describe([]protoreflect.MessageDescriptor{of})
		must(err)
		schema, err := protoschema.Read(described)
		must(err)
		encoded, err := proto.Marshal(m)
		must(err)
		want, err := protovalue.Linked().ToJSON(string(of.FullName()), encoded)
		must(err)
		if got, err := schema.ToJSON(string(of.FullName()), encoded); err != nil || !bytes.Equal(got, want) {
			t.Errorf("%s: got %s (%v), want %s", of.FullName(), got, err, want)
		}
	}
}
