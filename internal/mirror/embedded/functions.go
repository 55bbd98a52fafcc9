package embedded

import (
	"bytes"
	"errors"
	"fmt"
	"math/big"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/ncruces/go-sqlite3"

	"github.com/sheaf-go/sheaf/internal/base/zones"
	"github.com/sheaf-go/sheaf/internal/mirror/mapping"
)

// This file has what SQLite needs to answer as PostgreSQL does.

const (
	instantCollation = "instant"
	numberCollation  = "number"
)

// addFunctions takes the function that fails a statement, which a collation itself cannot.
func addFunctions(c *sqlite3.Conn, fail func(error)) error {
	const pure = sqlite3.DETERMINISTIC | sqlite3.INNOCUOUS
	return errors.Join(
		c.CreateCollation(instantCollation, func(a, b []byte) int {
			// So a column of times meets text in any usual form and zone.
			return bytes.Compare(asStored(a, fail), asStored(b, fail))
		}),
		c.CreateCollation(numberCollation, compareNumbers),
		c.CreateFunction("timezone", 2, pure, timezone),
		c.CreateFunction("strpos", 2, pure, strpos),
		c.CreateFunction("lower", 1, pure, ofText(strings.ToLower)), // SQLite's own know only ASCII
		c.CreateFunction("upper", 1, pure, ofText(strings.ToUpper)),
	)
}

func ofText(convert func(string) string) sqlite3.ScalarFunction {
	return func(result sqlite3.Context, args ...sqlite3.Value) {
		if args[0].Type() != sqlite3.NULL {
			result.ResultText(convert(args[0].Text()))
		}
	}
}

// strpos returns the place of a part in a text, counted in characters from 1; 0 if it has none.
func strpos(result sqlite3.Context, args ...sqlite3.Value) {
	if args[0].Type() == sqlite3.NULL || args[1].Type() == sqlite3.NULL {
		return
	}
	before, _, has := bytes.Cut(args[0].RawText(), args[1].RawText())
	if !has {
		result.ResultInt(0)
		return
	}
	result.ResultInt(utf8.RuneCount(before) + 1)
}

// timezone returns what a clock in a zone shows at an instant.
func timezone(result sqlite3.Context, args ...sqlite3.Value) {
	if args[0].Type() == sqlite3.NULL || args[1].Type() == sqlite3.NULL {
		return
	}
	zone := zones.Find(args[0].Text())
	if zone == nil {
		result.ResultError(fmt.Errorf("%.100q is no time zone: want a name such as Europe/Berlin", args[0].Text()))
		return
	}
	at, isTime := mapping.ParseTime(args[1].Text())
	if !isTime {
		result.ResultError(errNoTime(args[1].Text()))
		return
	}
	result.ResultText(textOf(at.In(zone)))
}

const midnight = " 00:00:00"

// textOf returns the one form of a time in columns and arguments, which sorts as text. A midnight is only its date, so
// that it equals the result of date(…), as in PostgreSQL.
func textOf(at time.Time) string {
	// Only years of four digits sort and parse. In another zone, the end of 9999, a usual "never", may lie beyond them.
	switch year := at.Year(); {
	case year < 0:
		return "0000-01-01"
	case year > 9999:
		return "9999-12-31 23:59:59.999999999"
	}
	return strings.TrimSuffix(at.Format(mapping.TimeForm), midnight)
}

func errNoTime(text string) error {
	return fmt.Errorf("%.100q is no time: pass a time.Time, or a text such as 2026-03-01T12:00:00Z", text)
}

func asStored(text []byte, fail func(error)) []byte {
	if isStored(text) {
		return text
	}
	at, isTime := mapping.ParseTime(string(text))
	if !isTime {
		fail(errNoTime(string(text)))
		return text
	}
	return []byte(textOf(at))
}

// isStored reports whether a text looks like a result of textOf.
func isStored(text []byte) bool {
	if len(text) == len(time.DateOnly) {
		_, err := time.Parse(time.DateOnly, string(text))
		return err == nil
	}
	if len(text) < len(time.DateTime) || text[len("2006")] != '-' || text[len(time.DateOnly)] != ' ' {
		return false
	}
	fraction := text[len(time.DateTime):]
	return !bytes.HasSuffix(text, []byte(midnight)) &&
		!bytes.HasSuffix(fraction, []byte("0")) && !bytes.ContainsAny(fraction, "Z+-")
}

// compareNumbers orders exact decimals, which a numeric column would round. Other text comes after them.
func compareNumbers(a, b []byte) int {
	const bitsPerDigit = 4
	precision := uint(64 + bitsPerDigit*max(len(a), len(b)))
	x, _, errX := big.ParseFloat(string(a), 10, precision, big.ToNearestEven)
	y, _, errY := big.ParseFloat(string(b), 10, precision, big.ToNearestEven)
	switch {
	case errX == nil && errY == nil:
		return x.Cmp(y)
	case errX == nil:
		return -1
	case errY == nil:
		return 1
	}
	return bytes.Compare(a, b)
}
