// Package protoschema makes types of protobuf messages from stored descriptors. Only the command sheaf
// needs that: a program has its generated types, and so does not link protobuf's packages for it.
package protoschema

import (
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protodesc"
	"google.golang.org/protobuf/types/descriptorpb"
	"google.golang.org/protobuf/types/dynamicpb"

	"github.com/sheaf-go/sheaf/internal/codec"
	"github.com/sheaf-go/sheaf/internal/codec/protovalue"
)

// LegendOf returns the legend in a stored shape; nil if it has none that this release reads.
func LegendOf(shape string) *codec.Legend { return codec.ReadLegend(shape, Read) }

// Read returns the schema of the types that [protovalue.Describe] was given.
func Read(described []byte) (protovalue.Schema, error) {
	var set descriptorpb.FileDescriptorSet
	if err := proto.Unmarshal(described, &set); err != nil {
		return protovalue.Schema{}, err
	}
	files, err := protodesc.NewFiles(&set)
	return protovalue.Schema{Types: dynamicpb.NewTypes(files)}, err
}
