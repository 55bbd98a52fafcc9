package files

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/jszwec/csvutil"
	"github.com/sheaf-go/sheaf/internal/codec/lenient"
)

// table decodes the rows of one file of CSV.
type table[E any] struct {
	names    []string                // of the fields of E
	optional map[string]bool         // by name
	typeOf   map[string]reflect.Type // by name
	values   values
	toUTF8   func(row []byte) ([]byte, error)
	missing  []string // Format.Missing

	titles  int    // lines that were no header
	nearest string // what is wrong with the line that was most like a header
	garbled string // what is wrong with the first of these lines that is no valid text
	matched int    // fields that this line names
	header  []byte // the first header; nil if it has one column

	columns  []string        // name of the field of each column; empty if it has none
	types    []reflect.Type  // type of that field, or nil
	headings map[string]bool // folded cells of the current header
	signs    []sign          // up to two of them that name a field
	pointers []int           // columns whose field is a pointer
	unfit    error           // why no row under the current header can be decoded
	cells    cells
	fields   *csvutil.Decoder
}

func newTable[E any](f Format[E], times lenient.Times, toUTF8 func([]byte) ([]byte, error)) (*table[E], error) {
	kind := reflect.TypeFor[E]()
	names, err := csvutil.Header(*new(E), "")
	if err != nil || kind.Kind() != reflect.Struct || len(names) == 0 {
		return nil, fmt.Errorf("read CSV into %v: want a struct with exported fields", kind)
	}
	if f.Decimal != 0 && f.Decimal != '.' && f.Decimal != ',' {
		return nil, fmt.Errorf("read CSV with Format.Decimal %q: want '.' or ','", f.Decimal)
	}
	t := &table[E]{
		names: names, optional: map[string]bool{}, typeOf: map[string]reflect.Type{},
		toUTF8: toUTF8, missing: f.Missing,
		values: values{decimal: byte(f.Decimal), times: times}, nearest: "the file is empty", matched: -1,
	}
	for _, field := range reflect.VisibleFields(kind) {
		name, options, _ := strings.Cut(field.Tag.Get("csv"), ",")
		name = cmp.Or(name, field.Name)
		t.optional[name], t.typeOf[name] = strings.Contains(options, "omitempty"), field.Type
	}
	return t, nil
}

// isFiller reports whether a row has only empty cells, or repeats the first header. Positions do not count such rows.
func (t *table[E]) isFiller(row []byte, line int) bool {
	for _, c := range row {
		if c != t.cells.separator && c != ' ' && c != '\t' && c != '"' {
			return bytes.Equal(row, t.header) && t.takeHeader(row, line)
		}
	}
	return t.cells.split(row) == nil && strings.Join(t.cells.all, "") == ""
}

// recordDecimalComma looks for a number such as 12,5 between tabs or bars, after which 1.250 is
// ambiguous. It also sees the rows that are skipped, so a restart changes no result.
func (t *table[E]) recordDecimalComma(row []byte) {
	v := &t.values
	if v.sawComma || v.decimal != 0 || v.separator == ',' || v.separator == ';' || bytes.IndexByte(row, ',') < 0 || t.cells.split(row) != nil {
		return
	}
	for i, cell := range t.cells.all[:min(len(t.cells.all), len(t.types))] {
		if kind := kindOf(t.types[i]); (kind == reflect.Float32 || kind == reflect.Float64) && strings.Count(cell, ",") == 1 {
			_, err := v.number(cell, false)
			v.sawComma = v.sawComma || err == nil && strings.IndexByte(cell, ',') > strings.LastIndexByte(cell, '.')
		}
	}
}

// kindOf returns the kind of a field, or of the value that it points to.
func kindOf(t reflect.Type) reflect.Kind {
	if t == nil {
		return reflect.Invalid
	}
	if t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	return t.Kind()
}

func (t *table[E]) decode(row []byte) (e E, bad *RowError) {
	if t.unfit != nil {
		return e, &RowError{Err: t.unfit}
	}
	if bad := t.cells.split(row); bad != nil {
		return e, bad
	}
	t.cells.trim(len(t.columns))
	if got, want := len(t.cells.all), len(t.columns); got != want {
		return e, &RowError{Column: min(got, want) + 1, Err: fmt.Errorf("the row has %d cells, the header %d", got, want)}
	}
	for _, i := range t.pointers {
		if t.isMissing(i) && (t.missing != nil || holdsNoWord(t.types[i].Elem())) {
			t.cells.all[i] = ""
		}
	}
	for {
		if bad = t.rowError(t.fill(&e)); bad == nil || bad.Column == 0 || !t.isMissing(bad.Column-1) {
			return e, bad
		}
		e, t.cells.all[bad.Column-1] = *new(E), "" // a type that reads its own cells has refused the word
	}
}

// isMissing reports whether a column is that of a pointer, and its cell is a word for a missing value.
func (t *table[E]) isMissing(column int) bool {
	cell := t.cells.all[column]
	if cell == "" || !slices.Contains(t.pointers, column) {
		return false
	}
	if t.missing != nil {
		return slices.Contains(t.missing, cell)
	}
	return slices.ContainsFunc([]string{"NA", "N/A", "#N/A", "NULL", "None", `\N`}, func(word string) bool { return strings.EqualFold(word, cell) })
}

// holdsNoWord reports whether a type is a time, or a plain boolean or number.
func holdsNoWord(t reflect.Type) bool {
	return t == reflect.TypeFor[time.Time]() || t.Kind() <= reflect.Float64 && !lenient.DecodesItself(t)
}

// rowError names the cell at which fill has failed; nil if it has not.
func (t *table[E]) rowError(err error) *RowError {
	bad := t.values.bad
	if bad == nil && err == nil {
		return nil
	}
	if bad == nil {
		bad = &RowError{Field: t.values.field, Err: err}
		if cell, is := errors.AsType[*csvutil.DecodeError](err); is {
			bad.Field, bad.Err = cell.Field, cell.Err
		}
	}
	if bad.Field != "" {
		bad.Column = slices.Index(t.columns, bad.Field) + 1
	}
	if kind, is := errors.AsType[*csvutil.UnmarshalTypeError](bad.Err); is && bad.Column > 0 {
		bad.Err = fmt.Errorf("%.80q does not fit the type %v", t.cells.all[bad.Column-1], kind.Type) // as the file spells it
	}
	return bad
}
