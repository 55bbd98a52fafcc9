package protovalue

import (
	"slices"

	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/descriptorpb"
)

// Describe returns a FileDescriptorSet with just what is needed to show some messages as JSON, since every
// record carries it. A file of an edition becomes one of proto2, in which every field has presence.
func Describe(messages []protoreflect.MessageDescriptor) ([]byte, error) {
	d := description{
		files:    map[string]*descriptorpb.FileDescriptorProto{},
		messages: map[protoreflect.FullName]*descriptorpb.DescriptorProto{},
		enums:    map[protoreflect.FullName]bool{},
	}
	for _, m := range messages {
		d.message(m)
	}
	return appendWire(nil, &d.set)
}

// description collects declarations. Each method adds one, unless it is there already.
type description struct {
	set      descriptorpb.FileDescriptorSet
	files    map[string]*descriptorpb.FileDescriptorProto // by path
	messages map[protoreflect.FullName]*descriptorpb.DescriptorProto
	enums    map[protoreflect.FullName]bool
}

func (d *description) fileOf(declared protoreflect.Descriptor) *descriptorpb.FileDescriptorProto {
	file := declared.ParentFile()
	p := d.files[file.Path()]
	if p == nil {
		p = &descriptorpb.FileDescriptorProto{Name: new(file.Path()), Package: new(string(file.Package()))}
		if file.Syntax() == protoreflect.Proto3 {
			p.Syntax = new("proto3")
		}
		d.files[file.Path()] = p
		d.set.File = append(d.set.File, p)
	}
	return p
}

func (d *description) message(m protoreflect.MessageDescriptor) *descriptorpb.DescriptorProto {
	if p := d.messages[m.FullName()]; p != nil {
		return p
	}
	p := &descriptorpb.DescriptorProto{Name: new(string(m.Name()))}
	d.messages[m.FullName()] = p // before its fields, which may lead back to it
	siblings := &d.fileOf(m).MessageType
	if outer, nested := m.Parent().(protoreflect.MessageDescriptor); nested {
		siblings = &d.message(outer).NestedType
	}
	*siblings = append(*siblings, p)

	if m.IsMapEntry() {
		p.Options = &descriptorpb.MessageOptions{MapEntry: new(true)}
	}
	for i := range m.Oneofs().Len() {
		name := string(m.Oneofs().Get(i).Name())
		p.OneofDecl = append(p.OneofDecl, &descriptorpb.OneofDescriptorProto{Name: &name})
	}
	for i := range m.Fields().Len() {
		p.Field = append(p.Field, d.field(m.Fields().Get(i)))
	}
	return p
}

func (d *description) field(f protoreflect.FieldDescriptor) *descriptorpb.FieldDescriptorProto {
	p := &descriptorpb.FieldDescriptorProto{
		Name:     new(string(f.Name())),
		JsonName: new(f.JSONName()),
		Number:   new(int32(f.Number())),
		Label:    new(descriptorpb.FieldDescriptorProto_Label(f.Cardinality())),
		Type:     new(descriptorpb.FieldDescriptorProto_Type(f.Kind())),
	}
	if oneof := f.ContainingOneof(); oneof != nil {
		p.OneofIndex = new(int32(oneof.Index()))
	}
	switch {
	case f.Message() != nil:
		d.message(f.Message())
		p.TypeName = d.refer(f, f.Message())
	case f.Enum() != nil:
		d.enum(f.Enum())
		p.TypeName = d.refer(f, f.Enum())
	}
	return p
}

// refer returns the name by which a field names its type, and imports the file of that.
func (d *description) refer(from, to protoreflect.Descriptor) *string {
	file, path := d.fileOf(from), to.ParentFile().Path()
	if path != file.GetName() && !slices.Contains(file.Dependency, path) {
		file.Dependency = append(file.Dependency, path)
	}
	return new("." + string(to.FullName()))
}

func (d *description) enum(e protoreflect.EnumDescriptor) {
	if d.enums[e.FullName()] {
		return
	}
	d.enums[e.FullName()] = true
	p := &descriptorpb.EnumDescriptorProto{Name: new(string(e.Name()))}
	siblings := &d.fileOf(e).EnumType
	if outer, nested := e.Parent().(protoreflect.MessageDescriptor); nested {
		siblings = &d.message(outer).EnumType
	}
	*siblings = append(*siblings, p)

	for i := range e.Values().Len() {
		v := e.Values().Get(i)
		if e.Values().ByNumber(v.Number()) == v { // JSON never shows an alias
			name, number := string(v.Name()), int32(v.Number())
			p.Value = append(p.Value, &descriptorpb.EnumValueDescriptorProto{Name: &name, Number: &number})
		}
	}
}
