package codec

import (
	"cmp"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"unsafe"

	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/sheaf-go/sheaf/internal/codec/protovalue"
)

// Sort says what a stored value means.
type Sort uint8

// The sorts. A legend has their numbers, so a new one goes to the end.
const (
	SortText    Sort = iota + 1 // a string
	SortBool                    // a bool
	SortInt                     // of Size bits
	SortUint                    // of Size bits
	SortFloat                   // of Size bits
	SortBig                     // a big.Int
	SortTime                    // a time.Time
	SortBytes                   // an array of Size bytes, a slice, or what a MarshalBinary wrote
	SortRawJSON                 // a json.RawMessage
	SortSpelled                 // a value that people know by its text, such as a UUID
	SortDecimal                 // such a value, if its text is a number
	SortAny                     // what a MarshalCBOR wrote, or what an interface held
	SortMessage                 // a protobuf message
	SortPointer                 // null, or Elem
	SortList                    // an array of Size times Elem, or a slice
	SortMap                     // from Key to Elem
	SortStruct                  // of Fields
)

// Outline describes the stored values of a type as a tree, so that they can be read without that
// type. A type that contains itself leads back to its own outline.
type Outline struct {
	Sort      Sort
	Size      int
	Key, Elem *Outline
	Fields    []OutlineField // by their stored names
	ByOrder   bool           // the struct is stored as a list
	Zero      Item           // stands for an absent value that encodes itself; nil if it is not known

	TypeName string // of a value that encodes or writes itself
	// Spell returns the text of a value of [SortSpelled] or [SortDecimal]. It is nil in a tool that lacks the type.
	Spell func(Item) (string, error)

	// Message is nil in a tool whose store has no descriptors.
	Message protoreflect.MessageType
	Schema  protovalue.Schema // knows what an Any inside it holds
}

// OutlineField is a stored field of a struct.
type OutlineField struct {
	Name   string // the stored one; if that is a number, the name in JSON
	InJSON string
	Key    Item   // its encoded name, unless the struct is stored as a list
	Order  int    // its place in that list
	Hidden bool   // see [Note]
	Via    string // see [Note]
	Of     *Outline
}

// Pointee follows a pointer.
func (o *Outline) Pointee() *Outline {
	if o.Sort == SortPointer {
		return o.Elem
	}
	return o
}

// OwnEncodings returns the names of the types that encode themselves, by their paths.
func (s Sketch) OwnEncodings() map[string]string {
	names := map[string]string{}
	for path, kind := range typesByPath(s.Shape) {
		if name, is := strings.CutSuffix(kind, kindOwn); is {
			names[path] = name
		}
	}
	return names
}

// Outline returns the outline of the whole value. An envelope is a struct with the one field Of.
func (s Sketch) Outline() *Outline {
	b := outliner{Sketch: s, kinds: typesByPath(s.Shape), steps: map[string][]string{}, made: map[string]*Outline{}}
	for path, n := range s.Notes {
		if b.kinds[path] == "" && (n.Line != "" || n.Sort == SortAny) { // an interface has no line at all
			b.kinds[path] = n.Line
		}
	}
	for path := range b.kinds {
		b.addSteps(path)
	}
	return b.value("")
}

// outliner makes the outlines of a sketch. The path of the whole value is empty here.
type outliner struct {
	Sketch
	kinds map[string]string   // the lines of the shape
	steps map[string][]string // what may follow each path: the name of a field, or a mark such as []
	made  map[string]*Outline // by path, without the pointer
}

// addSteps records each step of a path.
func (b *outliner) addSteps(path string) {
	for at := 0; at < len(path) && path != "."; {
		outer := path[:at]
		rest := strings.TrimPrefix(path[at:], ".")
		step := rest[:stepLength(rest)]
		if !slices.Contains(b.steps[outer], step) {
			b.steps[outer] = append(b.steps[outer], step)
		}
		at = len(path) - len(rest) + max(len(step), 1)
	}
}

// stepLength returns the length of the first step of a path.
func stepLength(path string) int {
	if strings.IndexAny(path, "[{") == 0 {
		return strings.IndexAny(path+"]", "]}") + 1
	}
	end := strings.IndexAny(path+".", `.[{"`)
	if quoted, err := strconv.QuotedPrefix(path[end:]); err == nil {
		return end + len(quoted)
	}
	return end
}

func (b *outliner) value(path string) *Outline {
	o := b.pointee(path)
	if b.Notes[cmp.Or(path, ".")].Pointer || b.mustPoint(path) {
		return &Outline{Sort: SortPointer, Elem: o}
	}
	return o
}

// mustPoint reports whether a value lies inside itself, although no slice, map or noted pointer leads
// there. That happens in a store without notes. Unless it counts as a pointer, its zero would have no end.
func (b *outliner) mustPoint(path string) bool {
	began, recurs := strings.CutPrefix(b.kinds[path], "like ")
	way := strings.TrimPrefix(path, began)
	if !recurs || strings.Contains(way, "[]") || strings.Contains(way, "{}") {
		return false
	}
	for noted, n := range b.Notes {
		rest, below := strings.CutPrefix(path+".", noted)
		isOnTheWay := below && strings.IndexAny(rest, ".[") == 0 && (began == "." || len(noted) > len(began))
		if isOnTheWay && (n.Pointer || n.Via != "") {
			return false
		}
	}
	return true
}

func (b *outliner) pointee(path string) *Outline {
	listed := cmp.Or(path, ".")
	kind, note := b.kinds[listed], b.Notes[listed]
	if began, recurs := strings.CutPrefix(kind, "like "); recurs {
		if began == "." {
			began = ""
		}
		return cmp.Or(b.made[began], &Outline{Sort: SortAny})
	}

	// The outline is entered before its parts are made, since they may lead back to it.
	o := &Outline{}
	b.made[path] = o
	b.fill(o, path, kind)
	o.Sort = cmp.Or(note.Sort, o.Sort)
	o.TypeName = cmp.Or(note.Type, o.TypeName)
	if note.Zero != "" {
		o.Zero = Item(note.Zero)
	}
	switch t := b.Types[listed]; {
	case t == nil:
	case o.Sort == SortMessage:
		o.Message, o.Schema = protovalue.TypeOf(t), protovalue.Linked()
	default:
		o.Spell = spellerOf(t)
	}
	return o
}

// fill sets what a line of the shape says. A slice and a map have no line of their own.
func (b *outliner) fill(o *Outline, path, kind string) {
	scalars := map[string]Sort{
		"string": SortText, "bool": SortBool, "int": SortInt, "uint": SortUint, "float": SortFloat,
		kindBig: SortBig, kindTime: SortTime, kindMessage: SortMessage,
	}
	unsized, size := cutSize(kind)
	switch {
	case scalars[unsized] != 0:
		o.Sort, o.Size = scalars[unsized], size
	case strings.HasSuffix(kind, kindOwn):
		o.Sort, o.TypeName = SortAny, strings.TrimSuffix(kind, kindOwn)
	case strings.HasSuffix(kind, "]byte"):
		o.Sort = SortBytes
		o.Size, _ = strconv.Atoi(strings.Trim(kind, "[]byte")) // 0 for a slice
	case kind == kindEnvelope || strings.HasPrefix(kind, "struct"):
		o.Sort, o.ByOrder = SortStruct, strings.HasSuffix(kind, "by order")
		o.Fields = b.fields(path, o.ByOrder)
	case unsized == "array":
		o.Sort, o.Size = SortList, size
		o.Elem = b.value(path + "[...]")
	case slices.Contains(b.steps[path], "[]"):
		o.Sort = SortList
		o.Elem = b.value(path + "[]")
	case slices.Contains(b.steps[path], "{}"):
		o.Sort = SortMap
		o.Key = b.value(path + "{key}")
		o.Elem = b.value(path + "{}")
	default:
		o.Sort = SortAny
	}
}

func (b *outliner) fields(path string, byOrder bool) (all []OutlineField) {
	for _, step := range b.steps[path] {
		inner := pathBelow(path, step)
		note := b.Notes[inner]
		f := OutlineField{Name: step, Hidden: note.Hidden, Via: note.Via, Of: b.value(inner)}
		if order, name, _ := strings.Cut(step, ":"); byOrder {
			f.Order, _ = strconv.Atoi(order)
			f.Name = name
		}
		if digits, numbered := strings.CutPrefix(f.Name, "#"); numbered {
			number, _ := strconv.Atoi(digits)
			f.Key, _ = signed[int]{}.append(nil, unsafe.Pointer(&number))
			f.Name = cmp.Or(note.Name, digits)
		} else {
			if plain, err := strconv.Unquote(f.Name); err == nil {
				f.Name = plain
			}
			f.Key = appendString(nil, cborText, f.Name)
		}
		f.InJSON = cmp.Or(note.Name, f.Name)
		all = append(all, f)
	}
	slices.SortFunc(all, func(x, y OutlineField) int {
		return cmp.Or(strings.Compare(x.Name, y.Name), slices.Compare(x.Key, y.Key))
	})
	return all
}

// spellerOf returns [Outline].Spell for a type.
func spellerOf(t reflect.Type) func(Item) (string, error) {
	c := NewUntyped(t)
	return func(stored Item) (string, error) {
		v := reflect.New(t)

		// The type's own decoder may keep or change its input, which the caller only lends.
		if err := recovering(func() error { return c.Decode(slices.Clone(stored), v.UnsafePointer()) }); err != nil {
			return "", err
		}
		return WriteText(v.Interface())
	}
}
