package codec

import (
	"cmp"
	"strings"

	"google.golang.org/protobuf/reflect/protoreflect"
)

// Sketch returns what a stored shape and its legend know of [WholeValue], or of the rows or the keys of a
// collection. It has no types.
func (l *Legend) Sketch(shape, name string) Sketch {
	s := Sketch{Shape: WithoutCommands(shape)}
	if l != nil {
		s.Notes = l.stored.Notes[name]
	}
	if name == WholeValue {
		return s
	}
	var lines []string
	for line := range strings.SplitSeq(PartOf(shape, CommandPath(name)), "\n") {
		path, kind, _ := strings.Cut(strings.TrimPrefix(line, CommandPath(name)), "\t")
		lines = append(lines, cmp.Or(strings.TrimPrefix(path, "."), ".")+"\t"+kind)
	}
	s.Shape = strings.Join(lines, "\n")
	return s
}

// HasNotes reports whether the legend surely has all notes of a named value. If not, the value may need
// none, or an earlier release has written the store.
func (l *Legend) HasNotes(name string) bool {
	if l == nil {
		return false
	}
	_, has := l.stored.Notes[name]
	return has
}

// BindMessages gives the messages in the outline of a named value their types.
func (l *Legend) BindMessages(o *Outline, name string) {
	if l == nil {
		return
	}
	root := l.stored.Roots[name]
	if name == WholeValue {
		root = cmp.Or(root, l.stored.Roots[bareMessage])
	}
	l.bind(o, root, map[*Outline]bool{})
}

func (l *Legend) bind(o *Outline, index int, met map[*Outline]bool) {
	if o == nil || met[o] || index <= 0 || index >= len(l.stored.Places) {
		return
	}
	met[o] = true
	p := &l.stored.Places[index]
	switch o.Sort {
	case SortMessage:
		o.Message, _ = l.schema.Types.FindMessageByName(protoreflect.FullName(p.Message)) // if not, it stays bytes
		o.Schema = l.schema
	case SortPointer: // it has the place of its pointee
		l.bind(o.Elem, index, met)
	case SortStruct:
		for _, f := range o.Fields {
			inner := p.ByKey[string(f.Key)]
			if o.ByOrder {
				inner = p.ByOrder[uint64(f.Order)]
			}
			l.bind(f.Of, inner, met)
		}
	default:
		l.bind(o.Elem, p.Each, met)
	}
}
