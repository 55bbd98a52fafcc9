package protovalue

import (
	"bytes"
	"maps"
	"slices"

	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protodesc"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"
	"google.golang.org/protobuf/types/descriptorpb"
	"google.golang.org/protobuf/types/dynamicpb"
)

// Schema knows types of messages by their names.
type Schema struct {
	types interface {
		protoregistry.MessageTypeResolver
		protoregistry.ExtensionTypeResolver
	}
}

// Linked returns the schema of the types in this program.
func Linked() Schema { return Schema{protoregistry.GlobalTypes} }

// ReadSchema returns the schema of the types that [Describe] was given.
func ReadSchema(described []byte) (Schema, error) {
	var set descriptorpb.FileDescriptorSet
	if err := proto.Unmarshal(described, &set); err != nil {
		return Schema{}, err
	}
	// A nested declaration that no field uses may refer to one that was left out.
	files, err := protodesc.FileOptions{AllowUnresolvable: true}.NewFiles(&set)
	return Schema{dynamicpb.NewTypes(files)}, err
}

// ToJSON returns protobuf's JSON for what [Part.Append] wrote.
func (s Schema) ToJSON(name string, encoded []byte) ([]byte, error) {
	m, err := s.decode(name, encoded)
	if err != nil {
		return nil, err
	}
	return protojson.MarshalOptions{AllowPartial: true, Resolver: s.types}.Marshal(m)
}

// Same reports whether JSON has all of an encoded message.
func (s Schema) Same(name string, encoded, text []byte) bool {
	m, err := s.decode(name, encoded)
	if err != nil {
		return false
	}
	want, err := appendWire(nil, m)
	if err != nil || (protojson.UnmarshalOptions{AllowPartial: true, Resolver: s.types}).Unmarshal(text, m) != nil {
		return false
	}
	got, err := appendWire(nil, m)
	return err == nil && bytes.Equal(got, want)
}

func (s Schema) decode(name string, encoded []byte) (proto.Message, error) {
	t, err := s.types.FindMessageByName(protoreflect.FullName(name))
	if err != nil {
		return nil, err
	}
	m := t.New().Interface()
	return m, DecodePart(encoded, m, false)
}

// Describe returns a FileDescriptorSet with only the declarations that some messages need.
func Describe(messages []protoreflect.MessageDescriptor) ([]byte, error) {
	u := usage{map[protoreflect.FullName]bool{}, map[string]protoreflect.FileDescriptor{}}
	for _, m := range messages {
		u.add(m)
	}
	var set descriptorpb.FileDescriptorSet
	for _, path := range slices.Sorted(maps.Keys(u.files)) {
		set.File = append(set.File, u.pruned(u.files[path]))
	}
	return appendWire(nil, &set)
}

// usage collects declarations and their files.
type usage struct {
	names map[protoreflect.FullName]bool
	files map[string]protoreflect.FileDescriptor
}

// add adds a message or an enum, with what surrounds it and what it refers to.
func (u usage) add(d protoreflect.Descriptor) {
	if file, is := d.(protoreflect.FileDescriptor); is {
		u.addFile(file)
		return
	}
	if d == nil || u.names[d.FullName()] {
		return
	}
	u.names[d.FullName()] = true
	u.add(d.Parent())
	if m, is := d.(protoreflect.MessageDescriptor); is {
		for i := range m.Fields().Len() {
			u.add(m.Fields().Get(i).Message())
			u.add(m.Fields().Get(i).Enum())
		}
	}
}

func (u usage) addFile(file protoreflect.FileDescriptor) {
	if file.IsPlaceholder() || u.files[file.Path()] != nil {
		return
	}
	u.files[file.Path()] = file
	for i := range file.Imports().Len() { // even an unused one may pass another on, by a public import
		u.addFile(file.Imports().Get(i).FileDescriptor)
	}
}

func (u usage) pruned(file protoreflect.FileDescriptor) *descriptorpb.FileDescriptorProto {
	unused := func(name string) bool { return !u.names[file.Package().Append(protoreflect.Name(name))] }
	p := protodesc.ToFileDescriptorProto(file)
	p.Service, p.Extension, p.SourceCodeInfo = nil, nil, nil
	p.Options = &descriptorpb.FileOptions{Features: p.GetOptions().GetFeatures()}
	p.MessageType = slices.DeleteFunc(p.MessageType, func(m *descriptorpb.DescriptorProto) bool {
		return unused(m.GetName())
	})
	p.EnumType = slices.DeleteFunc(p.EnumType, func(e *descriptorpb.EnumDescriptorProto) bool {
		return unused(e.GetName())
	})
	return p
}
