package mapping

import (
	"encoding/base64"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/sheaf-go/sheaf/internal/codec"
	"github.com/sheaf-go/sheaf/internal/codec/display"
)

// textOf returns the text of a value that writes itself; false if it has none. The program's method may
// fail or panic, and that must not stop a mirror.
func textOf(o *codec.Outline, x codec.Item) (string, bool) {
	if x == nil {
		x = o.Zero
	}
	if x == nil || x.IsNull() {
		return "", false
	}
	text, err := spell(o, x)
	return text, err == nil && (o.Sort != codec.SortDecimal || isNumber(text))
}

func spell(o *codec.Outline, x codec.Item) (string, error) {
	if o.Spell == nil {
		return guessText(o, x), nil
	}
	return o.Spell(x)
}

// guessText is for a tool, which has only the name of the type.
func guessText(o *codec.Outline, x codec.Item) string {
	if text, is := x.Text(); is {
		return string(text)
	}
	stored, is := x.Bytes()
	if !is {
		text, _ := codec.ToJSON(x) // an item is well-formed
		return string(text)
	}
	if text, known := display.Value(bareName(o), stored); known {
		return text
	}
	unseen := func(r rune) bool { return !strconv.IsPrint(r) || r == utf8.RuneError }
	if text := string(stored); !strings.ContainsFunc(text, unseen) {
		return text
	}
	return base64.StdEncoding.EncodeToString(stored)
}

// bareName returns the name of a type without its package.
func bareName(o *codec.Outline) string { return o.TypeName[strings.LastIndexByte(o.TypeName, '.')+1:] }

// isGuessed reports whether a tool may show a value otherwise than its program.
func isGuessed(o *codec.Outline) bool {
	writesItself := o.Sort == codec.SortSpelled || o.Sort == codec.SortDecimal
	return writesItself && o.Spell == nil && !display.Knows(bareName(o))
}

// isNumber reports whether a text is a number of JSON that PostgreSQL's numeric can hold.
func isNumber(text string) bool {
	const maxWhole, maxFraction = 131072, 16383
	isDigits := func(s string) bool { return s != "" && strings.Trim(s, "0123456789") == "" }

	mantissa, exponent := strings.TrimPrefix(text, "-"), 0
	if at := strings.IndexAny(mantissa, "eE"); at >= 0 {
		parsed, err := strconv.ParseInt(mantissa[at+1:], 10, 24)
		if err != nil {
			return false
		}
		mantissa, exponent = mantissa[:at], int(parsed)
	}
	whole, fraction, hasPoint := strings.Cut(mantissa, ".")
	if !isDigits(whole) || hasPoint && !isDigits(fraction) || len(whole) > 1 && whole[0] == '0' {
		return false
	}
	return len(whole)+exponent <= maxWhole && len(fraction)-exponent <= maxFraction
}
