package scanning

import (
	"bytes"
	"database/sql"
	"encoding"
	"encoding/hex"
	"errors"
	"fmt"
	"math/big"
	"reflect"
	"strconv"
	"strings"
	"time"

	"github.com/sheaf-go/sheaf/internal/codec"
	"github.com/sheaf-go/sheaf/internal/mirror/mapping"
)

// cell is what a driver has delivered for a column. It is not NULL.
type cell struct {
	value  any
	isDate bool
}

// text returns the value as a database would write it, with its escapes.
func (c cell) text() string {
	switch v := c.value.(type) {
	case string:
		return v
	case []byte:
		return string(v)
	case float64:
		return strconv.FormatFloat(v, 'f', -1, 64)
	case time.Time:
		if c.isDate {
			return v.Format(time.DateOnly)
		}
		return v.UTC().Format(time.RFC3339Nano)
	}
	return fmt.Sprint(c.value)
}

// unescaped returns the value with a text as the program had it.
func (c cell) unescaped() any {
	if text, is := c.value.(string); is {
		return mapping.UnescapeText(text)
	}
	return c.value
}

// setter sets a zero value that is no pointer.
type setter func(v reflect.Value, c cell) error

func setterOf(t reflect.Type) setter {
	sort := codec.SortOf(t)
	switch {
	case sort == codec.SortSpelled || sort == codec.SortDecimal:
		return setSpelled
	case sort == codec.SortStruct && scansItself(t):
		return setByMethod
	case scansItself(t):
		return orByMethod(setterOfSort(sort))
	case t.Kind() == reflect.Interface && t.NumMethod() == 0:
		return setAny
	}
	return setterOfSort(sort)
}

func setterOfSort(sort codec.Sort) setter {
	switch sort {
	case codec.SortText:
		return setString
	case codec.SortBool:
		return setBool
	case codec.SortInt, codec.SortUint:
		return setInteger
	case codec.SortBig:
		return setBig
	case codec.SortFloat:
		return setFloat
	case codec.SortTime:
		return setTime
	case codec.SortBytes:
		return setBytes
	default:
		return setJSON
	}
}

// orByMethod serves a type whose method Scan was written for another database. A mirror has the value as
// it is stored, which that method need not know.
func orByMethod(plain setter) setter {
	return func(v reflect.Value, c cell) error {
		if plain(v, c) == nil {
			return nil
		}
		v.SetZero()
		return setByMethod(v, c)
	}
}

func setByMethod(v reflect.Value, c cell) error {
	// SQLite delivers a time as text, which package sql does not convert.
	switch target := v.Addr().Interface().(type) {
	case *sql.NullTime:
		target.Valid = true
		return setTime(reflect.ValueOf(&target.Time).Elem(), c)
	case *sql.Null[time.Time]:
		target.Valid = true
		return setTime(reflect.ValueOf(&target.V).Elem(), c)
	}
	scanner, _ := reflect.TypeAssert[sql.Scanner](v.Addr())
	if c.isDate {
		return scanner.Scan(c.text()) // as SQLite delivers a day
	}
	return scanner.Scan(c.unescaped())
}

func setAny(v reflect.Value, c cell) error {
	v.Set(reflect.ValueOf(c.unescaped()))
	return nil
}

func setString(v reflect.Value, c cell) error {
	v.SetString(mapping.UnescapeText(c.text()))
	return nil
}

func setSpelled(v reflect.Value, c cell) error {
	return codec.ReadText(v.Addr().Interface(), mapping.UnescapeText(c.text()))
}

func setBool(v reflect.Value, c cell) error {
	if b, is := c.value.(bool); is {
		v.SetBool(b)
		return nil
	}
	b, err := strconv.ParseBool(c.text())
	if err != nil {
		return fmt.Errorf("%.50q is no bool: compare it in the query, as in n > 0", c.text())
	}
	v.SetBool(b)
	return nil
}

// wholeDigits returns the text of a number without a fraction of zeros, as PostgreSQL's 12.000 has.
func wholeDigits(c cell) string {
	text := c.text()
	if whole, fraction, _ := strings.Cut(text, "."); strings.Trim(fraction, "0") == "" {
		return whole
	}
	return text
}

func setInteger(v reflect.Value, c cell) error {
	if n, is := c.value.(int64); is && v.CanInt() && !v.OverflowInt(n) { // the usual case needs no text
		v.SetInt(n)
		return nil
	}
	var err error
	if digits := wholeDigits(c); v.CanInt() {
		var n int64
		n, err = strconv.ParseInt(digits, 10, v.Type().Bits())
		v.SetInt(n)
	} else {
		var n uint64
		n, err = strconv.ParseUint(digits, 10, v.Type().Bits())
		v.SetUint(n)
	}
	if err == nil {
		return nil
	}
	if _, whole := new(big.Int).SetString(wholeDigits(c), 10); whole {
		return fmt.Errorf("%.50s does not fit the type %v: use a wider one", c.text(), v.Type())
	}
	return notWhole(c)
}

func notWhole(c cell) error {
	return fmt.Errorf("%.50q is no whole number: use another type, such as float64, or round it in the query", c.text())
}

func setBig(v reflect.Value, c cell) error {
	n, _ := reflect.TypeAssert[*big.Int](v.Addr())
	if _, whole := n.SetString(wholeDigits(c), 10); !whole {
		return notWhole(c)
	}
	return nil
}

func setFloat(v reflect.Value, c cell) error {
	if f, is := c.value.(float64); is && !v.OverflowFloat(f) {
		v.SetFloat(f)
		return nil
	}
	f, err := strconv.ParseFloat(c.text(), v.Type().Bits())
	if err != nil {
		return fmt.Errorf("%.50q is no %v: use another type, or cast it in the query", c.text(), v.Type())
	}
	v.SetFloat(f)
	return nil
}

func setTime(v reflect.Value, c cell) error {
	at, is := c.value.(time.Time)
	if !is {
		if at, is = mapping.ParseTime(c.text()); !is {
			return fmt.Errorf("%.50q is no time: use another type, such as string", c.text())
		}
	}
	target, _ := reflect.TypeAssert[*time.Time](v.Addr())
	*target = at.UTC()
	return nil
}

func setBytes(v reflect.Value, c cell) error {
	b, is := c.value.([]byte)
	if !is {
		b = []byte(mapping.UnescapeText(c.text()))
	}
	if own, is := reflect.TypeAssert[encoding.BinaryUnmarshaler](v.Addr()); is {
		return own.UnmarshalBinary(b)
	}
	switch {
	case v.Kind() == reflect.Array && v.Len() != len(b):
		return fmt.Errorf("%d bytes do not fit the type %v: use a slice", len(b), v.Type())
	case v.Kind() == reflect.Array:
		copy(v.Bytes(), b)
	case len(b) > 0:
		v.SetBytes(b) // package sql has copied them
	}
	return nil
}

// fromHex reads the form in which PostgreSQL's own functions write bytes into JSON.
func fromHex(text string) ([]byte, error) {
	digits, is := bytes.CutPrefix([]byte(text), []byte(`\x`))
	if !is {
		return nil, errors.New("the bytes are not base64")
	}
	return hex.AppendDecode(nil, digits)
}
