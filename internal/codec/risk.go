package codec

import (
	"cmp"
	"encoding"
	"reflect"
	"strings"

	"github.com/fxamacker/cbor/v2"
)

// risks is a set of ways in which package cbor may mistreat the values of a type.
type risks uint8

const (
	mayRecurse      risks = 1 << iota // a cycle would overflow the stack
	mayMoveTime                       // see wholeMinutes
	mayBeUnreadable                   // only decoding tells whether the bytes can be decoded
	mayNest                           // its own encoder may write any number of levels
)

// riskTree has the risks of a type, and leads to the parts in which a cycle or a time may be. It is immutable.
type riskTree struct {
	risks  risks // of the type and all its parts
	isTime bool
	parts  []part
}

// part is a stored field of a struct, the keys of a map, or the elements of another type.
type part struct {
	typ      reflect.Type
	field    int  // index in the struct
	embedded bool // its fields are stored as those of the outer struct
	isKey    bool
	tree     *riskTree
}

func risksOf(t reflect.Type) *riskTree {
	return knownRisks.of(t, func(t reflect.Type) *riskTree {
		return newRiskTree(t, map[reflect.Type]*riskTree{})
	})
}

func newRiskTree(t reflect.Type, made map[reflect.Type]*riskTree) *riskTree {
	if tree, ok := made[t]; ok {
		return tree
	}
	own, parts := ownRisks(t)
	tree := &riskTree{risks: allRisks(t, map[reflect.Type]bool{}), isTime: own == mayMoveTime}
	made[t] = tree
	for _, p := range parts {
		if p.tree = newRiskTree(p.typ, made); p.tree.needsInspection() {
			tree.parts = append(tree.parts, p)
		}
	}
	return tree
}

func (t *riskTree) needsInspection() bool { return t.risks&(mayRecurse|mayMoveTime) != 0 }

// allRisks returns the risks of a type and its parts. The map has the types met so far; true for those that contain t.
func allRisks(t reflect.Type, around map[reflect.Type]bool) risks {
	switch inside, met := around[t]; {
	case inside:
		return mayRecurse
	case met:
		return 0
	}
	around[t] = true
	all, parts := ownRisks(t)
	for _, p := range parts {
		all |= allRisks(p.typ, around)
	}
	around[t] = false
	return all
}

// ownRisks returns the risks of a type without those of its parts, and the parts that package cbor encodes.
func ownRisks(t reflect.Type) (own risks, parts []part) {
	switch t.PkgPath() + "." + t.Name() {
	case "time.Time":
		return mayMoveTime, nil
	case "math/big.Int", "net/netip.Addr", "net/netip.AddrPort", "net/netip.Prefix", "github.com/google/uuid.UUID":
		return 0, nil // they read all that they write
	}
	if t == reflect.TypeFor[Format]() { // a number, for which no large entity needs to be read again
		return mayBeUnreadable, nil
	}
	if has[cbor.Marshaler](t) || has[encoding.BinaryMarshaler](t) {
		return mayBeUnreadable | mayNest, nil
	}
	if _, lacks := ownEncoding(t); lacks != "" {
		own = mayBeUnreadable | mayNest
	}
	switch t.Kind() {
	case reflect.Interface:
		return mayRecurse | mayMoveTime | mayBeUnreadable, nil
	case reflect.Pointer, reflect.Slice, reflect.Array:
		return own, []part{{typ: t.Elem()}}
	case reflect.Map:
		return own, []part{{typ: t.Key(), isKey: true}, {typ: t.Elem()}}
	case reflect.Struct:
		more, fields := structRisks(t)
		return own | more, fields
	}
	return own, nil
}

func structRisks(t reflect.Type) (own risks, fields []part) {
	for i := range t.NumField() {
		f := t.Field(i)
		tag := cmp.Or(f.Tag.Get("cbor"), f.Tag.Get("json"))
		embedded := f.Anonymous && pointee(f.Type).Kind() == reflect.Struct
		if tag == "-" || !f.IsExported() && !embedded {
			continue
		}
		if !f.IsExported() && f.Type.Kind() == reflect.Pointer {
			own = mayBeUnreadable // the decoder cannot set the pointer
		}
		name, _, _ := strings.Cut(tag, ",")
		fields = append(fields, part{typ: f.Type, field: i, embedded: embedded && name == ""})
	}
	return own, fields
}
