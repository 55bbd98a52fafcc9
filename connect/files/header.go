package files

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/jszwec/csvutil"

	"github.com/sheaf-go/sheaf/internal/base/safely"
	"github.com/sheaf-go/sheaf/internal/codec/lenient"
)

// maxTitles is the number of lines with text that may stand above a header.
const maxTitles = 100

// tryHeader takes a line as the first header if it names the fields, and then returns the separator; otherwise 0.
func (t *table[E]) tryHeader(row []byte, line int) (byte, error) {
	_, garbled := t.toUTF8(row)
	for _, separator := range []byte(",;\t|") {
		t.cells.separator = separator
		if t.splitNames(row) != nil {
			continue
		}
		missing, matched, err := t.match()
		if len(missing) == 0 && matched > 0 {
			if garbled != nil && slices.ContainsFunc(t.names, t.mayBeGarbled) {
				return 0, garbled // or an optional field would stay zero
			}
			if t.values.separator = separator; len(t.columns) > 1 {
				t.header = bytes.Clone(row)
			}
			return separator, cmp.Or(err, t.begin())
		}
		if matched > t.matched {
			t.matched, t.nearest = matched, fmt.Sprintf("line %d, %.80q, lacks the columns %q", line, row, missing)
		}
	}
	if t.titles++; t.matched < 0 {
		t.nearest = fmt.Sprintf("line %d, %.80q, has a stray quote", line, row)
	}
	if garbled != nil && t.garbled == "" {
		t.garbled = fmt.Sprintf("; line %d: %v", line, garbled)
	}
	return 0, nil
}

// mayBeGarbled reports whether a field has no column, and a name that a wrong charset would hide.
func (t *table[E]) mayBeGarbled(name string) bool {
	return !isASCII([]byte(name)) && !slices.Contains(t.columns, name)
}

// splitNames takes the cells of a row, folded.
func (t *table[E]) splitNames(row []byte) *RowError {
	row, _ = t.toUTF8(row)
	bad := t.cells.split(row)
	t.cells.trim(0)
	for i, cell := range t.cells.all {
		t.cells.all[i] = lenient.Folded(cell)
	}
	return bad
}

// match gives each field the column whose cell names it.
func (t *table[E]) match() (missing []string, matched int, err error) {
	all := t.cells.all
	t.columns = make([]string, len(all))
	for _, name := range t.names {
		i := slices.Index(all, lenient.Folded(name))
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

// begin prepares to decode the rows under the header whose cells were matched.
func (t *table[E]) begin() (err error) {
	t.headings, t.signs, t.pointers, t.types = map[string]bool{}, nil, nil, make([]reflect.Type, len(t.columns))
	for i, name := range t.cells.all {
		t.headings[name], t.types[i] = name != "", t.typeOf[t.columns[i]]
		if t.columns[i] != "" && name != "" && len(t.signs) < 2 {
			t.signs = append(t.signs, sign{name, lettersOf([]byte(name))})
		}
		if t.types[i] != nil && t.types[i].Kind() == reflect.Pointer {
			t.pointers = append(t.pointers, i)
		}
	}
	if t.fields, err = csvutil.NewDecoder(&t.cells, t.columns...); err != nil {
		return err
	}
	t.fields.Map = t.values.clean
	t.fields.WithUnmarshalers(csvutil.UnmarshalFunc(t.values.time))
	t.cells.all = nil // a field that no cell can fill must stop the source, and not reject every row
	t.fields.AlignRecord = true
	if wrong, is := errors.AsType[*csvutil.UnsupportedTypeError](t.fill(new(E))); is {
		return fmt.Errorf("no cell fits a field of type %v: give it the tag `csv:\"-\"`, or a method UnmarshalText", wrong.Type)
	}
	return nil
}

// fill decodes the cells.
func (t *table[E]) fill(e *E) (err error) {
	defer safely.Recover("the method that reads the cell", &err)
	t.values.bad, t.values.field = nil, ""
	return t.fields.Decode(e)
}

func (t *table[E]) noHeader(file string) error {
	return fmt.Errorf("%s: no header with the columns %s: %s", file, strings.Join(t.names, ","), t.nearest+t.garbled)
}

// takeHeader reports whether a row is a further header, as in files that were joined, and then decodes the next rows by that header.
// Such a row has no number, and it names two fields and lacks none, or else most of its cells are names of the header before it.
func (t *table[E]) takeHeader(row []byte, line int) bool {
	text, _ := t.toUTF8(row)
	isFirst := bytes.Equal(row, t.header)
	if !isFirst && !hasSign(text, t.signs) || t.splitNames(row) != nil {
		return false
	}
	shared := map[string]bool{}
	for _, cell := range t.cells.all {
		if t.headings[cell] {
			shared[cell] = true
		} else if !isFirst && strings.ContainsAny(cell, "0123456789") && !strings.ContainsFunc(cell, unicode.IsLetter) {
			return false
		}
	}
	before := t.columns
	missing, matched, err := t.match()
	if !isFirst && (len(missing) > 0 || matched < 2) && (len(shared) < 2 || 2*len(shared) <= len(t.cells.all)) {
		t.columns = before
		return false
	}
	if len(missing) > 0 {
		err = fmt.Errorf("it lacks the columns %q", missing)
	}
	if t.unfit = nil; err == nil {
		err = t.begin()
	}
	if err != nil {
		t.unfit = fmt.Errorf("the row is under the header in line %d, which does not fit: %w", line, err)
	}
	return true
}

// sign is a folded name that a further header is likely to have.
type sign struct {
	name    string
	letters uint32
}

// lettersOf returns the set of the letters from a to z that a text has, in either case.
func lettersOf(text []byte) uint32 {
	var seen uint32
	for _, c := range text {
		if letter := (c | 0x20) - 'a'; letter < 26 {
			seen |= 1 << letter
		}
	}
	return seen
}

// hasSign reports whether a row has one of the names in any spelling. It spares most rows the splitting.
func hasSign(row []byte, signs []sign) bool {
	letters := lettersOf(row)
	return slices.ContainsFunc(signs, func(s sign) bool { return s.letters&^letters == 0 && mentions(row, s.name) })
}

func mentions(row []byte, name string) bool {
	first := name[0]
	for i, c := range row {
		if (c|0x20 == first|0x20 || first >= utf8.RuneSelf && c >= 0xc0) && beginsWith(row[i:], name) {
			return true
		}
	}
	return false
}

func beginsWith(text []byte, name string) bool {
	for began := false; name != "" && len(text) > 0; began = true {
		got, size := utf8.DecodeRune(text)
		text = text[size:]
		if got = lenient.FoldedRune(got); got < 0 && began {
			continue
		}
		want, size := utf8.DecodeRuneInString(name)
		if got != want {
			return false
		}
		name = name[size:]
	}
	return name == ""
}
