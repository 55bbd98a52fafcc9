package files

import (
	"errors"
	"fmt"
	"reflect"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/sheaf-go/sheaf/internal/codec/lenient"
)

// values turns cells as people write them into what package strconv reads.
type values struct {
	decimal   byte // 0 if unknown
	separator byte
	sawComma  bool // a number of this file had a decimal comma
	times     lenient.Times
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
	case value.Kind() == reflect.String, lenient.IsDigits(strings.TrimPrefix(cell, "-")):
	case lenient.DecodesItself(value.Type()):
	case value.Kind() == reflect.Bool:
		switch clean = strings.ToLower(cell); clean {
		case "yes", "y":
			clean = "true"
		case "no", "n":
			clean = "false"
		}
	case value.CanInt(), value.CanUint():
		clean, err = v.number(cell, v.separator != ',')
		clean = lenient.WithoutExponent(clean)
	case value.CanFloat():
		clean, err = v.number(cell, v.separator == ';' || v.sawComma)
	}
	if err != nil && v.bad == nil {
		v.bad = &RowError{Field: field, Err: fmt.Errorf("%.80q: %w", cell, err)}
	}
	return clean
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
	if !lenient.IsDigits(whole + fraction) {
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
	return digits, lenient.IsDigits(digits)
}

func (v *values) time(cell []byte, into *time.Time) (err error) {
	*into, err = v.times.Parse(string(cell))
	return err
}
