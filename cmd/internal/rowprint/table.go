package rowprint

import (
	"io"
	"strconv"
	"strings"
	"unicode"

	"golang.org/x/text/width"

	"github.com/sheaf-go/sheaf/cmd/internal/cli"
	"github.com/sheaf-go/sheaf/internal/admin/sqlrows"
)

// A table holds its first rows, to measure the columns. At either limit it prints them, and later rows as they come.
const (
	heldRows  = 1000
	heldBytes = 4 << 20
)

// widestColumn keeps one long value from widening all rows. A longer one is printed whole, and shifts only its row.
const widestColumn = 60

type tablePrinter struct {
	output
	values  *jsonValues
	columns []column
	rows    int64

	isMeasured bool
	held       [][]string
	heldSize   int
}

type column struct {
	name      string
	width     int
	isNumeric bool // it is aligned to the right
}

// NewTable returns a printer of aligned columns. Each row has one line, and no value can command the terminal.
func NewTable(w io.Writer) Printer {
	return &tablePrinter{output: newOutput(w), values: newJSONValues()}
}

func (p *tablePrinter) Columns(names []string) error {
	for _, name := range names {
		shown := cli.Text(name)
		p.columns = append(p.columns, column{name: shown, width: min(widthOf(shown), widestColumn)})
	}
	return nil
}

func (p *tablePrinter) Row(cells []sqlrows.Cell) error {
	p.rows++
	texts := make([]string, len(cells))
	for i, c := range cells {
		texts[i] = p.textOf(c)
	}
	if p.isMeasured {
		return p.printLine(texts)
	}

	for i, text := range texts {
		c := &p.columns[i]
		c.width = max(c.width, min(widthOf(text), widestColumn))
		c.isNumeric = c.isNumeric || cells[i].Kind == sqlrows.Number
		p.heldSize += len(text)
	}
	p.held = append(p.held, texts)
	if len(p.held) < heldRows && p.heldSize < heldBytes {
		return nil
	}
	return p.printHeld()
}

// Finish counts the rows only if they are all, and prints nothing for a query that has failed before its first.
func (p *tablePrinter) Finish(isComplete bool) error {
	if !p.isMeasured && (isComplete || p.rows > 0) {
		if err := p.printHeld(); err != nil {
			return err
		}
	}
	switch {
	case isComplete && p.rows == 1:
		p.add("(1 row)\n")
	case isComplete:
		p.add("(" + cli.Count(p.rows) + " rows)\n")
	}
	return p.Flush()
}

func (p *tablePrinter) textOf(c sqlrows.Cell) string {
	switch {
	case c.Kind == sqlrows.Null:
		return "NULL"
	case c.Kind != sqlrows.Text:
		return p.values.of(c)
	case c.Text == "NULL":
		return strconv.Quote(c.Text)
	}
	return cli.Text(c.Text)
}

// printHeld ends the measuring, and prints the head of the table with the rows so far.
func (p *tablePrinter) printHeld() error {
	var names, rules []string
	for _, c := range p.columns {
		names = append(names, c.name)
		rules = append(rules, strings.Repeat("-", c.width))
	}
	lines := append([][]string{names, rules}, p.held...)
	p.isMeasured = true
	p.held = nil
	for _, texts := range lines {
		if err := p.printLine(texts); err != nil {
			return err
		}
	}
	return nil
}

func (p *tablePrinter) printLine(texts []string) error {
	for i, text := range texts {
		if i > 0 {
			p.add("  ")
		}
		padding := strings.Repeat(" ", max(p.columns[i].width-widthOf(text), 0))
		switch {
		case p.columns[i].isNumeric:
			p.add(padding + text)
		case i == len(texts)-1:
			p.add(text)
		default:
			p.add(text + padding)
		}
	}
	return p.endLine()
}

// widthOf returns how many cells of a terminal a printable text takes.
func widthOf(text string) (cells int) {
	for _, r := range text {
		switch kind := width.LookupRune(r).Kind(); {
		case r <= unicode.MaxASCII:
			cells++
		case unicode.In(r, unicode.Mn, unicode.Me): // it joins the character before it
		case kind == width.EastAsianWide || kind == width.EastAsianFullwidth:
			cells += 2
		default:
			cells++
		}
	}
	return cells
}
