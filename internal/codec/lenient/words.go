package lenient

import (
	"encoding"
	"math"
	"reflect"
	"strconv"
	"strings"
	"unicode"
)

// Folded returns what all spellings of a name share.
func Folded(name string) string { return strings.Map(FoldedRune, name) }

// FoldedRune is [Folded] for one character; -1 for one that does not count.
func FoldedRune(r rune) rune {
	if unicode.IsSpace(r) || r == '_' || r == '-' {
		return -1
	}
	return unicode.ToLower(r)
}

// DecodesItself reports whether a type has its own method to read a text or a cell.
func DecodesItself(t reflect.Type) bool {
	t = reflect.PointerTo(t)
	return t.Implements(reflect.TypeFor[encoding.TextUnmarshaler]()) ||
		t.Implements(reflect.TypeFor[interface{ UnmarshalCSV(cell []byte) error }]())
}

// IsDigits reports whether a text has digits, and nothing else.
func IsDigits(s string) bool {
	return s != "" && !strings.ContainsFunc(s, func(r rune) bool { return r < '0' || r > '9' })
}

// WithoutExponent turns 3.3E+01 into 33. It leaves numbers of twelve digits, since that is how
// spreadsheets round long ids.
func WithoutExponent(number string) string {
	if f, err := strconv.ParseFloat(number, 64); err == nil && strings.ContainsAny(number, "eE") && math.Abs(f) < 1e11 {
		return strconv.FormatFloat(f, 'f', -1, 64)
	}
	return number
}
