package files

import (
	"bytes"
	"cmp"
	"encoding/csv"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"unicode"

	"github.com/jszwec/csvutil"
)

// maxTitles is the number of lines with text that may stand above a header.
const maxTitles = 100

// table decodes the rows of one file of CSV.
type table[E any] struct {
	names    []string        // of the fields of E
	optional map[string]bool // by name
	values   values

	titles  int    // lines that were no header
	nearest string // what is wrong with the one that was most like a header
	matched int    // fields that it names

	header  []byte
	columns []string // name of the field of each column; empty if it has none
	cells   cells
	fields  *csvutil.Decoder
}

func newTable[E any](f Format[E]) (*table[E], error) {
	kind := reflect.TypeFor[E]()
	names, err := csvutil.Header(*new(E), "")
	if err != nil || kind.Kind() != reflect.Struct || len(names) == 0 {
		return nil, fmt.Errorf("read CSV into %v: want a struct with exported fields", kind)
	}
	if f.Decimal != 0 && f.Decimal != '.' && f.Decimal != ',' {
		return nil, fmt.Errorf("read CSV with Format.Decimal %q: want '.' or ','", f.Decimal)
	}
	t := &table[E]{names: names, optional: map[string]bool{}, nearest: "the file is empty", matched: -1}
	t.values = values{decimal: byte(f.Decimal), layout: f.TimeLayout}
	for _, field := range reflect.VisibleFields(kind) {
		name, options, _ := strings.Cut(field.Tag.Get("csv"), ",")
		t.optional[cmp.Or(name, field.Name)] = strings.Contains(options, "omitempty")
	}
	return t, nil
}

// folded returns what all spellings of a name share.
func folded(name string) string {
	return strings.Map(func(r rune) rune {
		if unicode.IsSpace(r) || r == '_' || r == '-' {
			return -1
		}
		return unicode.ToLower(r)
	}, name)
}

// tryHeader takes a line as the header if it names the fields, and then returns the separator; otherwise 0.
func (t *table[E]) tryHeader(row []byte, line int) (byte, error) {
	for _, separator := range []byte(",;\t|") {
		t.cells.separator = separator
		if t.cells.split(row) != nil {
			continue
		}
		t.cells.trim(0)
		missing, matched, err := t.match()
		if len(missing) == 0 && matched > 0 {
			return separator, cmp.Or(err, t.begin(row))
		}
		if matched > t.matched {
			t.matched, t.nearest = matched, fmt.Sprintf("line %d, %.80q, lacks the columns %q", line, row, missing)
		}
	}
	if t.titles++; t.matched < 0 {
		t.nearest = fmt.Sprintf("line %d, %.80q, has a stray quote", line, row)
	}
	return 0, nil
}

// match gives each field the column whose cell names it.
func (t *table[E]) match() (missing []string, matched int, err error) {
	all := t.cells.all
	t.columns = make([]string, len(all))
	for i, cell := range all {
		all[i] = folded(cell)
	}
	for _, name := range t.names {
		i := slices.Index(all, folded(name))
		if i < 0 {
			if !t.optional[name] {
				missing = append(missing, name)
			}
			continue
		}
		if t.columns[i] != "" || slices.Contains(all[i+1:], all[i]) {
			err = fmt.Errorf("column %d: two columns or fields are called %q: rename one", i+1, name)
		}
		t.columns[i], matched = name, matched+1
	}
	return missing, matched, err
}

func (t *table[E]) begin(header []byte) (err error) {
	t.header, t.values.separator = bytes.Clone(header), t.cells.separator
	if t.fields, err = csvutil.NewDecoder(&t.cells, t.columns...); err != nil {
		return err
	}
	t.fields.Map = t.values.clean
	t.fields.WithUnmarshalers(csvutil.UnmarshalFunc(t.values.time))
	t.cells.all = nil // a field that no cell can fill must stop the source, and not reject every row
	t.fields.AlignRecord = true
	if wrong, is := errors.AsType[*csvutil.UnsupportedTypeError](t.fields.Decode(new(E))); is {
		return fmt.Errorf("no cell fits a field of type %v: give it the tag `csv:\"-\"`, or a method UnmarshalText", wrong.Type)
	}
	return nil
}

func (t *table[E]) noHeader(file string) error {
	return fmt.Errorf("%s: no header with the columns %s: %s", file, strings.Join(t.names, ","), t.nearest)
}

// isFiller reports whether a row has only empty cells, or repeats the header.
func (t *table[E]) isFiller(row []byte) bool {
	for _, c := range row {
		if c != t.cells.separator && c != ' ' && c != '\t' && c != '"' {
			return len(t.columns) > 1 && bytes.Equal(row, t.header)
		}
	}
	return t.cells.split(row) == nil && strings.Join(t.cells.all, "") == ""
}

func (t *table[E]) decode(row []byte) (e E, bad *RowError) {
	if bad := t.cells.split(row); bad != nil {
		return e, bad
	}
	t.cells.trim(len(t.columns))
	if got, want := len(t.cells.all), len(t.columns); got != want {
		return e, &RowError{Column: min(got, want) + 1, Err: fmt.Errorf("the row has %d cells, the header %d", got, want)}
	}
	t.values.bad = nil
	err := t.fields.Decode(&e)
	if bad = t.values.bad; bad == nil && err != nil {
		bad = &RowError{Err: err}
		if cell, is := errors.AsType[*csvutil.DecodeError](err); is {
			bad.Field, bad.Err = cell.Field, cell.Err
		}
		if kind, is := errors.AsType[*csvutil.UnmarshalTypeError](err); is {
			text := kind.Value
			if i := slices.Index(t.columns, bad.Field); bad.Field != "" && i >= 0 {
				text = t.cells.all[i] // as the file spells it
			}
			bad.Err = fmt.Errorf("%.80q does not fit the type %v", text, kind.Type)
		}
	}
	if bad != nil && bad.Field != "" {
		bad.Column = slices.Index(t.columns, bad.Field) + 1
	}
	return e, bad
}

// cells holds the cells of one row, without quotes and the spaces around them.
type cells struct {
	separator byte
	all       []string
	tidy      bytes.Buffer
	parser    *csv.Reader // reads tidy
}

// Read hands the row to csvutil.
func (c *cells) Read() ([]string, error) { return c.all, nil }

// split takes the cells of a row that is not blank.
func (c *cells) split(row []byte) *RowError {
	if c.parser == nil {
		c.parser = csv.NewReader(&c.tidy)
		c.parser.FieldsPerRecord, c.parser.LazyQuotes, c.parser.ReuseRecord = -1, true, true
	}
	c.tidy.Reset()
	for column := 1; bytes.IndexByte(row, '"') >= 0; column++ { // the parser allows no spaces around quotes
		n, ok := cellEnd(row, c.separator)
		if !ok {
			return &RowError{Column: column, Err: errors.New("the cell begins with a quote but does not end with it; write a quote inside it twice")}
		}
		c.tidy.Write(bytes.Trim(row[:n], " \t"))
		if row = row[n:]; len(row) > 0 {
			c.tidy.WriteByte(c.separator)
			row = row[1:]
		}
	}
	c.tidy.Write(row)
	c.tidy.WriteByte('\n')
	c.parser.Comma = rune(c.separator)
	var err error
	if c.all, err = c.parser.Read(); err != nil {
		return &RowError{Err: err}
	}
	for i, cell := range c.all {
		c.all[i] = strings.TrimSpace(cell)
	}
	return nil
}

// trim drops empty cells at the end, but keeps some.
func (c *cells) trim(keep int) {
	for len(c.all) > keep && c.all[len(c.all)-1] == "" {
		c.all = c.all[:len(c.all)-1]
	}
}
