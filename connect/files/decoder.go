package files

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"unicode/utf8"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/internal/base/safely"
	"github.com/sheaf-go/sheaf/internal/codec/lenient"
)

// Decoder reads the events of one stream, such as an embedded file, a pipe or an upload. It accepts all that a [Source] accepts.
// To interrupt it, let the stream return an error.
type Decoder[E any] struct {
	name   string
	text   text
	format Format[E]
	values lenient.Reader // of JSON
	table  *table[E]      // nil unless the format is CSV
	err    error          // what is wrong with the format
	at     position       // of the last row
	line   int            // where that row begins
	header bool           // that row is a further header: it has a position, but is no event

	notUTF8 bool // the format has a charset, and a row so far was not valid UTF-8
}

// NewDecoder returns a decoder whose errors call the stream by a name.
func NewDecoder[E any](name string, r io.Reader, format Format[E]) *Decoder[E] {
	format.warn(name)
	return newDecoder(name, r, format)
}

func newDecoder[E any](name string, r io.Reader, format Format[E]) *Decoder[E] {
	d := &Decoder[E]{name: name, text: text{from: r}, format: format}
	times := lenient.NewTimes(format.TimeLayout, format.Location)
	d.values = lenient.NewReader(times)
	if format.line == nil {
		d.table, d.err = newTable(format, times, d.toUTF8)
	}
	return d
}

// Next returns the event of the next row, or [io.EOF]. For a row that is no event it returns a [*sheaf.UndecodableError] with a
// [*RowError]; only after that error may it be called again.
func (d *Decoder[E]) Next() (none E, err error) {
	row, err := d.dataRow()
	if err != nil {
		return none, err
	}
	return d.event(context.Background(), row)
}

// Skip passes over a row without decoding it.
func (d *Decoder[E]) Skip() error {
	_, err := d.dataRow()
	return err
}

func (d *Decoder[E]) dataRow() ([]byte, error) {
	for {
		if row, err := d.row(context.Background()); err != nil || !d.header {
			return row, d.unlessEmpty(err)
		}
	}
}

// unlessEmpty refuses the end of a table without a header.
func (d *Decoder[E]) unlessEmpty(err error) error {
	if err == io.EOF && d.seeksHeader() {
		return d.table.noHeader(d.name)
	}
	return err
}

func (d *Decoder[E]) seeksHeader() bool { return d.table != nil && d.text.separator == 0 }

// row returns the next row, which is valid until the next call.
func (d *Decoder[E]) row(ctx context.Context) ([]byte, error) {
	for d.err == nil {
		row, line, err := d.text.next(ctx)
		d.notUTF8 = d.notUTF8 || d.format.Charset != nil && !utf8.Valid(row)
		switch {
		case d.seeksHeader() && (d.table.titles > maxTitles || err == io.EOF && d.table.titles > 0):
			return nil, d.table.noHeader(d.name)
		case err == io.EOF:
			return nil, err
		case err != nil:
			return nil, fmt.Errorf("%s: line %d: %w", d.name, line, err)
		case len(row) <= maxRow && (len(bytes.TrimSpace(row)) == 0 || d.text.separator != 0 && d.table.isFiller(row, line)):
		case d.seeksHeader():
			if d.text.separator, err = d.table.tryHeader(row, line); err != nil {
				return nil, fmt.Errorf("%s: line %d: %w", d.name, line, err)
			}
		case d.format.json && d.line == 0 && opensDocument(row):
			return nil, fmt.Errorf("%s: line %d: a value of JSON continues over several lines: write one event in each line, as jq -c '.[]' does", d.name, line)
		case d.at.rows() == maxRows:
			return nil, fmt.Errorf("%s: line %d: a source has at most %d rows: attach the rest as a new one", d.name, line, d.at.rows())
		default:
			d.at, d.line, d.header = d.at.next(row), line, false
			if d.table != nil && len(row) <= maxRow {
				d.header = d.table.takeHeader(row, line)
				d.table.recordDecimalComma(row)
			}
			return row, nil
		}
	}
	return nil, fmt.Errorf("%s: %w", d.name, d.err)
}

// opensDocument reports whether the first line of a file begins a value of JSON that continues over more lines.
func opensDocument(line []byte) bool {
	line = bytes.TrimSpace(line)
	opensArray := bytes.HasPrefix(line, []byte("[")) && !json.Valid(line) && !bytes.HasSuffix(line, []byte("]"))
	return string(line) == "{" || opensArray
}

// event decodes the last row.
func (d *Decoder[E]) event(ctx context.Context, row []byte) (E, error) {
	e, bad, panicked := d.decode(ctx, row)
	if panicked != nil {
		bad = &RowError{Err: panicked}
	} else if bad == nil {
		return e, nil
	}
	bad.File, bad.Line = d.name, d.line
	return *new(E), &sheaf.UndecodableError{Position: uint64(d.at), Data: bytes.Clone(row), Err: bad}
}

func (d *Decoder[E]) decode(ctx context.Context, row []byte) (e E, bad *RowError, panicked error) {
	defer safely.Recover("the decoder", &panicked)
	switch text, err := d.toUTF8(row); {
	case len(row) > maxRow:
		bad = &RowError{Err: errLongRow}
	case err != nil && !d.isLeftToCells(row, err):
		bad = &RowError{Err: err}
	case d.table != nil:
		e, bad = d.table.decode(text)
	default:
		e, bad = d.decodeLine(ctx, text)
	}
	return e, bad, nil
}

// decodeLine takes the first row of JSON for a header. That of a later file is none: its producer may be the same.
func (d *Decoder[E]) decodeLine(ctx context.Context, line []byte) (E, *RowError) {
	e, bad := d.format.line(ctx, line, d.values)
	if bad != nil || !d.format.json || d.at.rows() != 1 {
		return e, bad
	}
	if err := lenient.CheckHeader[E](line); err != nil {
		return e, &RowError{Err: err}
	}
	return e, nil
}
