// Package sqlrows carries the answer to a query from a mirror to whoever shows it: the dashboard, or sheaf sql.
//
// Each value becomes a [Cell] first, which is text. So no reader rounds a number, and a row looks the same whether
// it has come from a store or over HTTP.
//
//	a store's mirror ───▶ FromValues ──────────────────────────▶ a printer of sheaf sql
//	a program's mirror ─▶ FromValues ─▶ Writer ─ HTTP ─┬─ Read ─▶ the same
//	                                                   └─ monitor/page/sql.js
package sqlrows

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"math"
	"regexp"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/sheaf-go/sheaf/internal/codec/display"
)

// Kind says how to read the text of a cell.
type Kind byte

// The text of each kind but Text is valid JSON, on one line.
const (
	Null   Kind = '-'
	Bool   Kind = 'b'
	Number Kind = 'n' // a float has a point or an exponent
	JSON   Kind = 'j'
	Text   Kind = 't' // also a time in UTC, bytes in base64, and NaN and the infinities, which JSON lacks
)

// Cell is a value in the form in which it is shown. Its text is UTF-8.
type Cell struct {
	Kind Kind
	Text string
}

// Sink takes the answer to a query. An error ends the query.
type Sink interface {
	// Columns is called once, before any row.
	Columns(names []string) error
	// Row gets a cell for each column. The slice is valid until it returns.
	Row(cells []Cell) error
}

// Values is the inside.Results that feeds a [Sink].
type Values struct {
	to    Sink
	cells []Cell
}

// FromValues returns what a mirror needs to answer to a sink.
func FromValues(to Sink) *Values { return &Values{to: to} }

// Columns passes the names on.
func (v *Values) Columns(names []string) error {
	valid := make([]string, len(names))
	for i, name := range names {
		valid[i] = asUTF8(name)
	}
	return v.to.Columns(valid)
}

// Row passes the values on as cells.
func (v *Values) Row(values []any) error {
	v.cells = v.cells[:0]
	for _, value := range values {
		v.cells = append(v.cells, cellOf(value))
	}
	return v.to.Row(v.cells)
}

func cellOf(value any) Cell {
	switch value := value.(type) {
	case nil:
		return Cell{Null, "null"}
	case bool:
		return Cell{Bool, strconv.FormatBool(value)}
	case int64:
		return Cell{Number, strconv.FormatInt(value, 10)}
	case float64:
		return floatCell(value)
	case json.Number:
		return exactCell(string(value))
	case json.RawMessage:
		return jsonCell(value)
	case string:
		return Cell{Text, asUTF8(value)}
	case []byte:
		return Cell{Text, base64.StdEncoding.EncodeToString(value)}
	case time.Time:
		return Cell{Text, value.UTC().Format(time.RFC3339Nano)}
	}
	return Cell{Text, asUTF8(fmt.Sprint(value))}
}

// floatCell keeps a whole float apart from an integer. A reader that guesses the type of a column from its first
// rows would round the later ones.
func floatCell(f float64) Cell {
	switch {
	case math.IsNaN(f):
		return Cell{Text, "NaN"}
	case math.IsInf(f, 1):
		return Cell{Text, "Infinity"}
	case math.IsInf(f, -1):
		return Cell{Text, "-Infinity"}
	}
	text, _ := json.Marshal(f) // only the cases above fail
	if !bytes.ContainsAny(text, ".e") {
		text = append(text, ".0"...)
	}
	return Cell{Number, string(text)}
}

var jsonNumber = regexp.MustCompile(`^-?(0|[1-9]\d*)(\.\d+)?([eE][-+]?\d+)?$`)

// exactCell checks the digits, since PostgreSQL's numeric may be NaN, and a column of SQLite may hold any text.
func exactCell(digits string) Cell {
	if !jsonNumber.MatchString(digits) {
		return Cell{Text, asUTF8(digits)}
	}
	return Cell{Number, digits}
}

// jsonCell drops the white space, in which the engines differ, and which could break a line.
func jsonCell(value []byte) Cell {
	var compact bytes.Buffer
	if !utf8.Valid(value) || json.Compact(&compact, value) != nil {
		return Cell{Text, asUTF8(string(value))}
	}
	return Cell{JSON, compact.String()}
}

// asUTF8 escapes wrong bytes, which a query can make. Valid text stays, since the mirror may have escaped it already.
func asUTF8(text string) string {
	if utf8.ValidString(text) {
		return text
	}
	return display.Text(text)
}

// isWhole reports whether a cell keeps the promise of its kind. Printers rely on that, and quote only Text.
func (c Cell) isWhole() bool {
	switch c.Kind {
	case Null:
		return c.Text == "null"
	case Bool:
		return c.Text == "true" || c.Text == "false"
	case Number:
		return jsonNumber.MatchString(c.Text)
	case JSON:
		return !strings.ContainsAny(c.Text, "\t\r\n") && json.Valid([]byte(c.Text))
	}
	return c.Kind == Text
}
