package lenient

import (
	"cmp"
	"encoding/json"
	"maps"
	"reflect"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/sheaf-go/sheaf/internal/codec/protovalue"
)

// shape is what a type expects of a value of JSON. A nil shape expects nothing.
type shape struct {
	kind     reflect.Kind
	optional bool               // a pointer
	items    *shape             // of a slice, array or map
	exact    map[string]*member // of a struct, by key, and by key in lower case
	loose    map[string]*member // by folded key; nil if two fields share that
	required []*member          // those that are no pointers, and have neither omitempty nor omitzero
}

type member struct {
	key   string // in quotes
	shape *shape
	now   *member // of a former name: the field with its present one
}

// shapes has the *shape of each reflect.Type that was read, since a decoder of records has no state.
var shapes sync.Map //nolint:gochecknoglobals // a cache of what never changes

// shapeFor returns the shape of a type; nil for a message of protobuf.
func shapeFor[E any]() *shape {
	t := reflect.TypeFor[E]()
	if known, is := shapes.Load(t); is {
		return known.(*shape)
	}
	var s *shape
	if !protovalue.Is[E]() {
		s = shapeOf(t, map[reflect.Type]*shape{})
	}
	shapes.Store(t, s)
	return s
}

func shapeOf(t reflect.Type, seen map[reflect.Type]*shape) *shape {
	if s, known := seen[t]; known {
		return s
	}
	inner := t
	if t.Kind() == reflect.Pointer {
		inner = t.Elem()
	}
	s := &shape{kind: inner.Kind(), optional: inner != t}
	isTime := inner == reflect.TypeFor[time.Time]()
	if !isTime && (DecodesItself(inner) || reflect.PointerTo(inner).Implements(reflect.TypeFor[json.Unmarshaler]())) {
		return nil
	}
	switch seen[t] = s; {
	case s.kind == reflect.Slice, s.kind == reflect.Array, s.kind == reflect.Map:
		s.items = shapeOf(inner.Elem(), seen)
	case s.kind == reflect.Struct && !isTime:
		s.exact, s.loose = map[string]*member{}, map[string]*member{}
		fields := protovalue.JSONFields(inner)
		for _, key := range slices.Sorted(maps.Keys(fields)) {
			m := &member{key: `"` + key + `"`}
			if !strings.Contains(fields[key].Tag.Get("json"), ",string") {
				m.shape = shapeOf(fields[key].Type, seen)
			}
			if isRequired(fields[key]) {
				s.required = append(s.required, m)
			}
			s.exact[key], s.exact[strings.ToLower(key)] = m, cmp.Or(s.exact[strings.ToLower(key)], m)
			if _, shared := s.loose[Folded(key)]; shared {
				m = nil
			}
			s.loose[Folded(key)] = m
		}
		s.addFormerNames(fields)
	}
	return s
}

// addFormerNames lets a field that a tag has renamed take the key of its stored name, since a source goes on sending
// that. The key of another field stays with that field.
func (s *shape) addFormerNames(fields map[string]reflect.StructField) {
	for _, key := range slices.Sorted(maps.Keys(fields)) {
		stored, _, _ := strings.Cut(fields[key].Tag.Get("cbor"), ",")
		if _, isTaken := s.loose[Folded(stored)]; stored != "" && !isTaken {
			present := s.exact[key]
			s.loose[Folded(stored)] = &member{key: present.key, shape: present.shape, now: present}
		}
	}
}

func isRequired(f reflect.StructField) bool {
	return f.Type.Kind() != reflect.Pointer && !strings.Contains(f.Tag.Get("json"), ",omit")
}

// member returns the field of a key, and whether package json finds that field too. A key such as _id
// is not taken for id.
func (s *shape) member(key []byte) (m *member, exact bool) {
	if m = s.exact[string(key)]; m != nil || len(key) == 0 || key[0] == '_' {
		return m, true
	}
	m = s.loose[Folded(string(key))]
	return m, m != nil && strings.EqualFold(m.key[1:len(m.key)-1], string(key))
}
