package codec

import (
	"maps"
	"reflect"
	"slices"
	"strings"

	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/sheaf-go/sheaf/internal/codec/protovalue"
)

// Legend says which bytes of encoded values are protobuf messages, and of which types. A store keeps
// one for the tools, which lack the app's types, and adds the notes of its states and rows. A nil legend
// knows no messages and no notes.
type Legend struct {
	stored   storedLegend
	schema   protovalue.Schema
	messages []protoreflect.MessageDescriptor
}

// WholeValue is the name in a legend of the value that needs no other, such as the state.
const WholeValue = ""

type storedLegend struct {
	Roots       map[string]int // places of values, by their names
	Places      []legendPlace  // the first stands for all that has no message
	Descriptors []byte

	// Notes has those of each value by their paths. A collection is listed even if it has none.
	Notes map[string]map[string]Note `cbor:",omitempty"`
}

// bareMessage is the name in a legend of a state that is itself a message. It is not [WholeValue], since
// such a state is no CBOR, and so must not be expanded.
const bareMessage = "the message"

// legendPlace describes a type that leads to messages. Its numbers are indexes of other places.
type legendPlace struct {
	Message string         // its full name
	Each    int            // the elements of a list, or the values of a map
	ByKey   map[string]int // the fields of a struct, by their encoded names
	ByOrder map[uint64]int // the fields of a struct that is stored as a list
}

// NewLegend returns the legend of some named types; nil if they hold no message.
func NewLegend(types map[string]reflect.Type) *Legend {
	if l := newLegend(types); len(l.messages) > 0 {
		return l
	}
	return nil
}

func newLegend(types map[string]reflect.Type) *Legend {
	l := &Legend{schema: protovalue.Linked()}
	l.stored = storedLegend{Roots: map[string]int{}, Places: make([]legendPlace, 1)}
	placed := map[reflect.Type]int{}
	for _, name := range slices.Sorted(maps.Keys(types)) {
		switch t := types[name]; {
		case StoresMessages(t):
			l.stored.Roots[name] = l.place(knownLegendForms.of(t, usualForm), placed)
		case IsOfCollection(name) && protovalue.IsType(t) && !EncodesItself(t):
			l.stored.Roots[name] = l.placeMessage(protovalue.TypeOf(reflect.PointerTo(pointee(t))).Descriptor())
		}
	}
	return l
}

func usualForm(t reflect.Type) *form { return newTypeCodec(t, options{}).form() }

// placeMessage adds a row or a state that is itself a message, and returns its index.
func (l *Legend) placeMessage(message protoreflect.MessageDescriptor) int {
	l.messages = append(l.messages, message)
	l.stored.Places = append(l.stored.Places, legendPlace{Message: string(message.FullName())})
	return len(l.stored.Places) - 1
}

// place adds a form, and returns its index.
func (l *Legend) place(f *form, placed map[reflect.Type]int) int {
	if f == nil || !f.mixed || !HoldsMessage(f.typ) {
		return 0
	}
	f = f.forClass(aMap)
	if index, met := placed[f.typ]; met {
		return index
	}
	index := len(l.stored.Places)
	placed[f.typ] = index
	l.stored.Places = append(l.stored.Places, legendPlace{})

	p := legendPlace{Each: l.place(f.elem, placed), ByKey: map[string]int{}, ByOrder: map[uint64]int{}}
	if f.message != nil {
		descriptor := protovalue.TypeOf(f.typ).Descriptor()
		p.Message = string(descriptor.FullName())
		l.messages = append(l.messages, descriptor)
	}
	for i, x := range f.fields {
		switch inner := l.place(x.form, placed); {
		case inner == 0:
		case f.build == ofOrder:
			p.ByOrder[uint64(i)] = inner
		default:
			p.ByKey[string(x.key)] = inner
		}
	}
	l.stored.Places[index] = p
	return index
}

// legendMark begins the first line of a stored shape, if that has a legend. All releases skip a line
// with remarkPrefix when they compare shapes, and none takes the first line for the remark. So the names in
// a legend may change freely.
const legendMark = remarkPrefix + "protobuf "

// maxLegend is the most bytes of that line, which every record of the ledger carries.
const maxLegend = 64 << 10

// LegendLine returns what precedes the shape of a codec in a store. It is empty if the shape says all
// that tools need, and for a codec of the app's own.
func LegendLine(codec any) string {
	var l *Legend
	switch c := codec.(type) {
	case Shaped:
		whole, commands := c.types()
		types := map[string]reflect.Type{WholeValue: whole}
		maps.Copy(types, commands)
		l = newLegend(types)
		l.addNotes(types)
	case protovalue.Typed:
		if c.Untyped().Shape() == "" { // a line alone would pass for a shape
			return ""
		}
		l = newLegend(nil)
		l.stored.Roots[bareMessage] = l.placeMessage(c.Untyped().Descriptor())
	default:
		return ""
	}

	// If not all fits, the notes stay, since they keep hidden fields out. Tools then show messages as bytes.
	line := l.line()
	if line == "" {
		line = (&Legend{stored: storedLegend{Notes: l.stored.Notes}}).line()
	}
	return line
}

// addNotes adds those of the state and of the rows.
func (l *Legend) addNotes(types map[string]reflect.Type) {
	l.stored.Notes = map[string]map[string]Note{}
	for name, t := range types {
		// A row leaves out its zeros, and only a note tells a nil pointer from those. So a tool must be
		// able to tell a row without notes from a store that is too old to have any.
		isRow := strings.HasPrefix(name, RowsOf)
		if !isRow && name != WholeValue {
			continue
		}
		if notes := SketchOf(t).Notes; len(notes) > 0 || isRow {
			l.stored.Notes[name] = notes
		}
	}
}

// line is empty if the legend says nothing, or is too long.
func (l *Legend) line() string {
	if len(l.messages) == 0 && len(l.stored.Notes) == 0 {
		return ""
	}
	var err error
	if l.stored.Descriptors, err = protovalue.Describe(l.messages); err != nil {
		return ""
	}
	encoded, err := New[storedLegend]().Append(nil, &l.stored)
	line := legendMark + pack(string(encoded)) + "\n"
	if err != nil || len(line) > maxLegend {
		return ""
	}
	return line
}

// ReadLegend returns the legend in a stored shape; nil if it has none that this release reads.
func ReadLegend(shape string, readSchema func(described []byte) (protovalue.Schema, error)) *Legend {
	line, _, _ := strings.Cut(shape, "\n")
	packed, has := strings.CutPrefix(line, legendMark)
	l := new(Legend)
	if !has || New[storedLegend]().Decode([]byte(unpack(packed)), &l.stored) != nil {
		return nil
	}
	var err error
	if l.schema, err = readSchema(l.stored.Descriptors); err != nil {
		l.stored.Roots = nil // its notes still hold
	}
	return l
}
