package files

import (
	"bytes"
	"encoding/csv"
	"errors"
	"strings"
)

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
	plain := len(row) - 1 - bytes.LastIndexByte(row, '"') // bytes after the last quote
	for column := 1; len(row) > plain; column++ {         // the parser allows no spaces around quotes
		n, state := cellEnd(row, c.separator, false)
		if state != closed {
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

// cellEnd returns the length of the first cell, if its quotes are closed.
func cellEnd(data []byte, separator byte, within bool) (n int, state quotes) {
	ends := func() bool { return n == len(data) || data[n] == separator || data[n] == '\n' }
	skipSpaces := func() {
		for !ends() && (data[n] == ' ' || data[n] == '\t') {
			n++
		}
	}
	if !within {
		if skipSpaces(); ends() || data[n] != '"' {
			for !ends() {
				n++
			}
			return n, closed
		}
		n++
	}
	for ; ; n++ { // a quote that follows the closing one opens again
		inside := bytes.IndexByte(data[n:], '"')
		if inside < 0 {
			return len(data), open
		}
		if n += inside + 1; n == len(data) || data[n] != '"' {
			break
		}
	}
	if skipSpaces(); !ends() {
		return n, stray
	}
	return n, closed
}

// quotes is the state of the quotes at the end of a line.
type quotes int

const (
	closed quotes = iota
	open
	stray
)

// quotesOf follows the cells of a line, which may begin within the quotes of a cell.
func quotesOf(line []byte, separator byte, within bool) quotes {
	for ; ; within = false {
		n, state := cellEnd(line, separator, within)
		if state != closed || n == len(line) {
			return state
		}
		line = line[n+1:]
	}
}
