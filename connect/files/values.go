package files

import (
	"encoding"
	"errors"
	"fmt"
	"math"
	"reflect"
	"strconv"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/jszwec/csvutil"
)

// values turns cells as people write them into what package strconv reads.
type values struct {
	decimal   byte // 0 if unknown
	separator byte
	sawComma  bool // a number of this file had a decimal comma
	times     times
	field     string    // the field that is being decoded
	bad       *RowError // the first cell of the row that was refused
}

// clean is the Map of a [csvutil.Decoder]: zero has the type of the field.
func (v *values) clean(cell, field string, zero any) string {
	clean, err := cell, error(nil)
	v.field = field
	switch value := reflect.ValueOf(zero); {
	case !utf8.ValidString(cell):
		err = errEncoding
	case value.Kind() == reflect.String, isDigits(strings.TrimPrefix(cell, "-")), decodesItself(value.Type()):
	case value.Kind() == reflect.Bool:
		switch clean = strings.ToLower(cell); clean {
		case "yes", "y":
			clean = "true"
		case "no", "n":
			clean = "false"
		}
	case value.CanInt(), value.CanUint():
		clean, err = v.number(cell, v.separator != ',')
		clean = withoutExponent(clean)
	case value.CanFloat():
		clean, err = v.number(cell, v.separator == ';' || v.sawComma)
	}
	if err != nil && v.bad == nil {
		v.bad = &RowError{Field: field, Err: fmt.Errorf("%.80q: %w", cell, err)}
	}
	return clean
}

func decodesItself(t reflect.Type) bool {
	t = reflect.PointerTo(t)
	return t.Implements(reflect.TypeFor[encoding.TextUnmarshaler]()) || t.Implements(reflect.TypeFor[csvutil.Unmarshaler]())
}

func isDigits(s string) bool {
	return s != "" && !strings.ContainsFunc(s, func(r rune) bool { return r < '0' || r > '9' })
}

var errNumber = errors.New("want a number")

// number returns a number without groups of thousands, and with a decimal point only if it is not whole. With pointMayGroup, 1.234 is ambiguous.
func (v *values) number(cell string, pointMayGroup bool) (string, error) {
	sign, whole, fraction, exponent := "", strings.TrimPrefix(cell, "+"), "", ""
	if first, size := utf8.DecodeRuneInString(cell); first == '-' || first == '−' {
		sign, whole = "-", cell[size:]
	}
	if i := strings.IndexAny(whole, "eE"); i >= 0 {
		whole, exponent = whole[:i], whole[i:]
	}
	mark := v.decimal
	if i := strings.LastIndexAny(whole, ".,"); mark == 0 && i >= 0 && strings.IndexByte(whole, whole[i]) == i {
		mark = whole[i]
		if _, grouped := ungroup(whole); grouped && exponent == "" && (mark == ',' || pointMayGroup) {
			return "", errors.New("the mark may stand for thousands or for decimals: write the number without groups, or set Format.Decimal")
		}
	}
	if mark != 0 {
		whole, fraction, _ = strings.Cut(whole, string(mark))
	}
	if digits, grouped := ungroup(whole); grouped {
		whole = digits
	}
	if !isDigits(whole + fraction) {
		return "", errNumber
	}
	if whole == "" {
		whole = "0"
	}
	if fraction = strings.TrimRight(fraction, "0"); fraction != "" {
		whole += "." + fraction
	}
	return sign + whole + exponent, nil
}

// withoutExponent turns 3.3E+01 into 33. It leaves numbers of twelve digits, since that is how spreadsheets round long ids.
func withoutExponent(number string) string {
	if f, err := strconv.ParseFloat(number, 64); err == nil && strings.ContainsAny(number, "eE") && math.Abs(f) < 1e11 {
		return strconv.FormatFloat(f, 'f', -1, 64)
	}
	return number
}

// ungroup returns the digits of a number such as 1,234,567.
func ungroup(s string) (digits string, grouped bool) {
	i := strings.IndexFunc(s, func(r rune) bool { return unicode.IsSpace(r) || strings.ContainsRune(".,'’", r) })
	if i < 1 || i > 3 || s[0] == '0' {
		return "", false
	}
	mark, _ := utf8.DecodeRuneInString(s[i:])
	groups := strings.Split(s, string(mark))
	for _, group := range groups[1:] {
		if len(group) != 3 {
			return "", false
		}
	}
	digits = strings.Join(groups, "")
	return digits, isDigits(digits)
}

func (v *values) time(cell []byte, into *time.Time) (err error) {
	*into, err = v.times.parse(string(cell))
	return err
}
