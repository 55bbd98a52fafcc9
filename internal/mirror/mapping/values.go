package mapping

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/sheaf-go/sheaf/internal/codec"
)

// In this file and the others that read values, a nil item stands for a field that is not stored. It
// was zero, or the type has gained it since.

var errOtherType = errors.New("the stored value is of another type")

// AppendValues appends the values of the columns after the fixed ones. Each is nil, or a string, int64,
// uint64, float64, bool, time.Time or []byte, and shares no memory with the stored bytes. It fails only
// for bytes that the program could not decode either.
func (t *Table) AppendValues(dst []any, stored []byte) ([]any, error) {
	if t.recode != nil {
		var err error
		if stored, err = t.recode(stored); errors.Is(err, errUnfit) {
			return appendNulls(dst, t.whole.width), nil
		} else if err != nil {
			return dst, fmt.Errorf("decode a state: %w", err)
		}
	}
	if whole := t.whole.of; whole.Sort == codec.SortMessage { // its bytes are not inside CBOR
		return appendWholeMessage(dst, whole, stored)
	}
	out, err := t.whole.append(dst, stored)
	if err != nil {
		return dst, err
	}
	return out, nil
}

func appendNulls(dst []any, n int) []any { return append(dst, make([]any, n)...) }

func (p *part) append(dst []any, x codec.Item) ([]any, error) {
	if isNil(p.of, x) {
		return appendNulls(dst, p.width), nil
	}
	o := p.of.Pointee()
	if !p.spreads {
		v, ok := valueOf(o, x)
		if !ok {
			return nil, fmt.Errorf("read %s: %w", p.field, errOtherType)
		}
		return append(dst, v), nil
	}

	var few [16]codec.Item // spares most structs an allocation
	fields, ok := fieldsOf(few[:0], o, x)
	if !ok {
		return nil, fmt.Errorf("read %s: %w", p.field, errOtherType)
	}
	for i, f := range p.fields {
		var err error
		switch {
		case f == nil:
		case isBehindNil(o, fields, i):
			dst = appendNulls(dst, f.width)
		default:
			if dst, err = f.append(dst, fields[i]); err != nil {
				return nil, err
			}
		}
	}
	return dst, nil
}

// isNil reports whether a value is no value at all, unlike a nil slice, which is an empty one.
func isNil(o *codec.Outline, x codec.Item) bool {
	switch o.Sort {
	case codec.SortPointer, codec.SortMessage, codec.SortTime:
		return x == nil || x.IsNull()
	case codec.SortList, codec.SortMap, codec.SortBytes:
		return false
	default:
		return x.IsNull() // a pointer that an old store does not list, or a zero that cannot encode itself
	}
}

// fieldsOf returns the stored fields of a struct in the order of its outline. It uses the room of an empty slice.
func fieldsOf(room []codec.Item, o *codec.Outline, x codec.Item) ([]codec.Item, bool) {
	fields := slices.Grow(room, len(o.Fields))[:len(o.Fields)]
	if x == nil {
		return fields, true
	}
	parts := x.Pairs()
	if o.ByOrder {
		parts = x.Elements()
	}
	for order := 0; parts.Next(); order++ {
		for i := range o.Fields { // none fits a field that only another release knows
			if f := &o.Fields[i]; o.ByOrder && f.Order == order || string(f.Key) == string(parts.Key) {
				fields[i] = parts.Value
				break
			}
		}
	}
	return fields, parts.Done()
}

// isBehindNil reports whether a field belongs to an embedded pointer that is nil. One that is set
// always stores some field.
func isBehindNil(o *codec.Outline, fields []codec.Item, i int) bool {
	via := o.Fields[i].Via
	if via == "" {
		return false
	}
	for j, stored := range fields {
		if stored != nil && strings.HasPrefix(o.Fields[j].Via, via) {
			return false
		}
	}
	return true
}

// valueOf returns the value of one column; false if the stored one is of another type.
func valueOf(o *codec.Outline, x codec.Item) (_ any, ok bool) {
	absent := x == nil
	switch o.Sort {
	case codec.SortText:
		text, ok := x.Text()
		return EscapeText(string(text)), ok || absent
	case codec.SortBool:
		b, ok := x.Bool()
		return b, ok || absent
	case codec.SortInt, codec.SortUint:
		if typeOf(o) == Unsigned {
			n, ok := x.Uint()
			return n, ok || absent
		}
		n, ok := x.Int()
		return n, ok || absent
	case codec.SortFloat:
		f, ok := floatOf(o, x)
		return orNil(f, !math.IsNaN(f)), ok
	case codec.SortTime:
		at, ok := x.Time()
		return orNil(at, !at.IsZero()), ok || absent || x.IsNull()
	case codec.SortBytes:
		b, ok := bytesOf(o, x)
		return append([]byte{}, b...), ok
	case codec.SortBig:
		digits, ok := digitsOf(x)
		return orNil(digits, isNumber(digits)), ok
	case codec.SortSpelled, codec.SortDecimal:
		text, has := textOf(o, x)
		return orNil(EscapeText(text), has), true
	default:
		return jsonOf(o, x)
	}
}

func orNil[T any](v T, has bool) any {
	if !has {
		return nil
	}
	return v
}

func floatOf(o *codec.Outline, x codec.Item) (float64, bool) {
	f, ok := x.Float()
	if o.Size == 32 {
		f = Widen(float32(f))
	}
	return f, ok || x == nil
}

// Widen returns the value of a float32 in a column, where its 0.1 stays 0.1.
func Widen(narrow float32) float64 {
	var room [32]byte
	wide, _ := strconv.ParseFloat(string(strconv.AppendFloat(room[:0], float64(narrow), 'g', -1, 32)), 64)
	return wide
}

// bytesOf may return the stored bytes.
func bytesOf(o *codec.Outline, x codec.Item) ([]byte, bool) {
	if x == nil {
		x = o.Zero
	}
	b, ok := x.Bytes()
	if len(b) < o.Size {
		b = slices.Concat(b, make([]byte, o.Size-len(b)))
	}
	return b, ok || x == nil || x.IsNull()
}

func digitsOf(x codec.Item) (string, bool) {
	if n, ok := x.Int(); ok || x == nil {
		return strconv.FormatInt(n, 10), true
	}
	n, ok := x.Big()
	return n.String(), ok
}
