package protovalue

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"google.golang.org/protobuf/reflect/protoreflect"
)

// maxFields bounds a shape, which every record of the ledger carries.
const maxFields = 4096

// fields describes a type of messages in the lines of a shape. Fields go by their numbers, so their names may change.
type fields struct {
	lines     []string
	around    map[protoreflect.FullName]string // the messages that contain the current place, with their paths
	unbounded bool                             // a value may have any depth

	// Of two stored fields that have moved into a oneof, only one is read. The stored shapes of whole
	// messages lack that mark.
	marksOneofs bool
}

func fieldsOf(m protoreflect.MessageDescriptor) fields {
	all := fields{around: map[protoreflect.FullName]string{}}
	all.message(m, "")
	slices.Sort(all.lines)
	return all
}

func (all *fields) shape() string {
	if len(all.lines) > maxFields {
		return ""
	}
	return strings.Join(all.lines, "\n")
}

func (all *fields) line(path, kind string) {
	all.lines = append(all.lines, cmp.Or(path, ".")+"\t"+kind)
}

func (all *fields) message(m protoreflect.MessageDescriptor, path string) {
	if began, inside := all.around[m.FullName()]; inside || len(all.lines) > maxFields {
		all.line(path, "like "+cmp.Or(began, "."))
		all.unbounded = true
		return
	}
	all.around[m.FullName()], all.unbounded = path, all.unbounded || m.ExtensionRanges().Len() > 0
	defer delete(all.around, m.FullName())
	all.line(path, "protobuf message")
	for i := range m.Fields().Len() {
		f := m.Fields().Get(i)
		switch at := strings.TrimPrefix(fmt.Sprint(path, ".#", f.Number()), "."); {
		case all.marksOneofs && f.ContainingOneof() != nil && !f.ContainingOneof().IsSynthetic():
			all.value(f, at+"{oneof}")
		case f.IsMap():
			all.value(f.MapKey(), at+"{key}")
			all.value(f.MapValue(), at+"{}")
		case f.IsList():
			all.value(f, at+"[]")
		default:
			all.value(f, at)
		}
	}
}

func (all *fields) value(f protoreflect.FieldDescriptor, path string) {
	if f.Message() != nil {
		all.message(f.Message(), path)
	} else {
		all.line(path, f.Kind().String())
	}
}
