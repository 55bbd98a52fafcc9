package files

import (
	"bytes"
	"errors"
	"fmt"
	"io"

	"github.com/sheaf-go/sheaf"
)

// Decoder reads the events of one stream, such as an embedded file or an upload. It takes all that a [Source] takes.
type Decoder[E any] struct {
	name   string
	text   text
	decode func([]byte) (E, *RowError)
	json   bool
	table  *table[E] // nil unless the format is CSV
	err    error     // what is wrong with the format
	at     position  // of the last row
	line   int       // where that begins
}

// NewDecoder returns a decoder whose errors call the stream by a name.
func NewDecoder[E any](name string, r io.Reader, format Format[E]) *Decoder[E] {
	d := &Decoder[E]{name: name, text: text{from: r}, decode: format.line, json: format.json}
	if d.decode == nil {
		d.table, d.err = newTable(format)
		d.decode = d.table.decode
	}
	return d
}

// Next returns the event of the next row, or [io.EOF]. For a row that is no event it returns a [*sheaf.UndecodableError] with a
// [*RowError]; only after that error may it be called again.
func (d *Decoder[E]) Next() (none E, err error) {
	row, err := d.row()
	if err != nil {
		return none, d.unlessEmpty(err)
	}
	return d.event(row)
}

// Skip passes over a row without decoding it.
func (d *Decoder[E]) Skip() error {
	_, err := d.row()
	return d.unlessEmpty(err)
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
func (d *Decoder[E]) row() ([]byte, error) {
	for d.err == nil {
		row, line, err := d.text.next()
		switch {
		case d.seeksHeader() && (d.table.titles > maxTitles || err == io.EOF && d.table.titles > 0):
			return nil, d.table.noHeader(d.name)
		case err == io.EOF:
			return nil, err
		case err != nil:
			return nil, fmt.Errorf("%s: line %d: %w", d.name, line, err)
		case len(row) <= maxRow && (len(bytes.TrimSpace(row)) == 0 || d.text.separator != 0 && d.table.isFiller(row)):
		case d.seeksHeader():
			if d.text.separator, err = d.table.tryHeader(row, line); err != nil {
				return nil, fmt.Errorf("%s: line %d: %w", d.name, line, err)
			}
		case d.json && d.line == 0 && opensDocument(row):
			return nil, fmt.Errorf("%s: line %d: a value of JSON goes on over several lines: write one event in each line, as jq -c '.[]' does", d.name, line)
		case d.at.rows() == maxRows:
			return nil, fmt.Errorf("%s: line %d: a source has at most %d rows: attach the rest as a new one", d.name, line, d.at.rows())
		default:
			d.at, d.line = d.at.next(row), line
			return row, nil
		}
	}
	return nil, fmt.Errorf("%s: %w", d.name, d.err)
}

// event decodes the last row.
func (d *Decoder[E]) event(row []byte) (e E, err error) {
	var bad *RowError
	if len(row) > maxRow {
		bad = &RowError{Err: errors.New("the row is longer than the limit of 1 MiB")}
	} else if e, bad = d.decode(row); bad == nil {
		return e, nil
	}
	bad.File, bad.Line = d.name, d.line
	return *new(E), &sheaf.UndecodableError{Position: uint64(d.at), Data: bytes.Clone(row), Err: bad}
}
