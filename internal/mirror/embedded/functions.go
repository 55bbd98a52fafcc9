package embedded

import (
	"bytes"
	"errors"
	"fmt"
	"math/big"
	"strings"
	"time"

	"github.com/ncruces/go-sqlite3"

	"github.com/sheaf-go/sheaf/internal/base/zones"
	"github.com/sheaf-go/sheaf/internal/mirror/mapping"
)

// This file has what SQLite needs to answer as PostgreSQL does.

const (
	instantCollation = "instant"
	numberCollation  = "number"
)

func addFunctions(c *sqlite3.Conn) error {
	const pure = sqlite3.DETERMINISTIC | sqlite3.INNOCUOUS
	return errors.Join(
		c.CreateCollation(instantCollation, compareTimes),
		c.CreateCollation(numberCollation, compareNumbers),
		c.CreateFunction("timezone", 2, pure, timezone),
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
		result.ResultError(fmt.Errorf("%.100q is no time", args[1].Text()))
		return
	}
	result.ResultText(at.In(zone).Format(mapping.TimeForm))
}

// compareTimes lets a column of times meet text in any usual form and zone.
func compareTimes(a, b []byte) int { return bytes.Compare(asStored(a), asStored(b)) }

func asStored(text []byte) []byte {
	if isStored(text) {
		return text
	}
	at, isTime := mapping.ParseTime(string(text))
	if !isTime {
		return text
	}
	return at.AppendFormat(nil, mapping.TimeForm)
}

// isStored reports whether a time has no zone, and no zero at the end of a fraction.
func isStored(text []byte) bool {
	if len(text) < len(time.DateTime) || text[len(time.DateOnly)] != ' ' {
		return false
	}
	fraction := text[len(time.DateTime):]
	return !bytes.HasSuffix(fraction, []byte("0")) && !bytes.ContainsAny(fraction, "Z+-")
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
