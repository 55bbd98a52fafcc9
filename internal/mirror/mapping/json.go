package mapping

import (
	"encoding/base64"
	"encoding/json/jsontext"
	"math"
	"strconv"
	"time"

	"github.com/sheaf-go/sheaf/internal/codec"
)

// maxDepth is the most levels of JSON, and SQLite's functions refuse more. What lies deeper becomes null.
const maxDepth = 1000

const null = "null"

// jsonOf returns the value of a JSON column; false if the stored one is of another type.
func jsonOf(o *codec.Outline, x codec.Item) (any, bool) {
	if x == nil || x.IsNull() { // constants need no allocation
		if o.Sort == codec.SortList && o.Size == 0 {
			return "[]", true
		}
		if o.Sort == codec.SortMap {
			return "{}", true
		}
	}
	w := jsonWriter{out: make([]byte, 0, 2*len(x)+len(null))}
	w.value(o, x)
	return orNil(string(w.out), string(w.out) != null), !w.failed
}

// jsonWriter writes stored values as JSON that every database takes.
type jsonWriter struct {
	out    []byte
	depth  int
	failed bool // a stored value is of another type
}

func (w *jsonWriter) write(s string) { w.out = append(w.out, s...) }

func (w *jsonWriter) need(ok bool) { w.failed = w.failed || !ok }

func (w *jsonWriter) text(s string) { w.out = AppendJSONText(w.out, EscapeText(s)) }

// comma precedes each part of a list or an object.
func (w *jsonWriter) comma() {
	if last := w.out[len(w.out)-1]; last != '[' && last != '{' {
		w.write(",")
	}
}

func (w *jsonWriter) value(o *codec.Outline, x codec.Item) {
	if isNil(o, x) {
		w.write(null)
		return
	}
	switch o = o.Pointee(); o.Sort {
	case codec.SortList, codec.SortMap, codec.SortStruct:
		w.compound(o, x)
	case codec.SortRawJSON:
		raw, ok := bytesOf(o, x)
		w.need(ok)
		w.raw(raw)
	case codec.SortMessage:
		wire, ok := x.Bytes()
		w.need(ok)
		w.message(o, wire)
	case codec.SortAny:
		w.untyped(o, x)
	default:
		w.scalar(o, x)
	}
}

func (w *jsonWriter) scalar(o *codec.Outline, x codec.Item) {
	if text, is := x.Text(); is && o.Sort == codec.SortText { // the most common value needs no interface
		w.text(string(text))
		return
	}
	v, ok := valueOf(o, x)
	w.need(ok)
	if digits, is := v.(string); is && o.Sort == codec.SortBig {
		w.write(digits)
		return
	}
	w.out = AppendJSON(w.out, Text, v)
}

func (w *jsonWriter) compound(o *codec.Outline, x codec.Item) {
	if w.depth >= maxDepth {
		w.write(null)
		return
	}
	if x.IsNull() {
		x = nil
	}
	w.depth++
	switch o.Sort {
	case codec.SortList:
		w.list(o, x)
	case codec.SortMap:
		w.pairs(o, x)
	default:
		w.fields(o, x)
	}
	w.depth--
}

func (w *jsonWriter) list(o *codec.Outline, x codec.Item) {
	w.write("[")
	parts := x.Elements()
	for n := 0; ; n++ {
		var element codec.Item
		if parts.Next() {
			element = parts.Value
		} else if n >= o.Size { // an array that is absent, or has grown, ends in zeros
			break
		}
		w.comma()
		w.value(o.Elem, element)
	}
	w.need(x == nil || parts.Done())
	w.write("]")
}

func (w *jsonWriter) pairs(o *codec.Outline, x codec.Item) {
	w.write("{")
	parts := x.Pairs()
	for parts.Next() {
		w.comma()
		begin := len(w.out)
		w.value(o.Key, parts.Key)
		if !w.failed && w.out[begin] != '"' { // a key must be a text
			w.out = AppendJSONText(w.out[:begin], string(w.out[begin:]))
		}
		w.write(":")
		w.value(o.Elem, parts.Value)
	}
	w.need(x == nil || parts.Done())
	w.write("}")
}

func (w *jsonWriter) fields(o *codec.Outline, x codec.Item) {
	var few [16]codec.Item
	fields, ok := fieldsOf(few[:0], o, x)
	w.need(ok)
	w.write("{")
	for i := range o.Fields {
		if f := &o.Fields[i]; !f.Hidden && !isBehindNil(o, fields, i) {
			w.comma()
			w.text(f.InJSON)
			w.write(":")
			w.value(f.Of, fields[i])
		}
	}
	w.write("}")
}

// AppendJSON appends the value of a column as JSON. A float always has a point or an exponent, since
// readers take the type of a column from its first values.
func AppendJSON(dst []byte, t Type, value any) []byte {
	switch v := value.(type) {
	case string:
		if t == JSON || t == Decimal {
			return append(dst, v...)
		}
		return AppendJSONText(dst, v)
	case int64:
		return strconv.AppendInt(dst, v, 10)
	case uint64:
		return strconv.AppendUint(dst, v, 10)
	case bool:
		return strconv.AppendBool(dst, v)
	case float64:
		return appendFloat(dst, v)
	case time.Time:
		dst = v.AppendFormat(append(dst, '"'), time.RFC3339Nano)
		return append(dst, '"')
	case []byte:
		dst = base64.StdEncoding.AppendEncode(append(dst, '"'), v)
		return append(dst, '"')
	}
	return append(dst, null...)
}

// AppendJSONText appends text that [EscapeText] has returned, in quotes.
func AppendJSONText(dst []byte, escaped string) []byte {
	if isPlain(escaped) {
		dst = append(append(dst, '"'), escaped...)
		return append(dst, '"')
	}
	dst, _ = jsontext.AppendQuote(dst, escaped) // it is UTF-8
	return dst
}

func appendFloat(dst []byte, f float64) []byte {
	if math.IsInf(f, 0) || math.IsNaN(f) { // JSON has no such numbers
		return AppendJSONText(dst, strconv.FormatFloat(f, 'g', -1, 64))
	}
	dst = jsontext.AppendFloat(dst, f, 64)
	const exponentFrom = 1e21
	if f == math.Trunc(f) && math.Abs(f) < exponentFrom {
		dst = append(dst, ".0"...)
	}
	return dst
}
