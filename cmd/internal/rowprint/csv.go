package rowprint

import (
	"io"
	"strings"
	"unicode"

	"github.com/sheaf-go/sheaf/internal/admin/sqlrows"
)

// csvPrinter writes its own fields, since package csv cannot tell an empty text from NULL.
type csvPrinter struct{ output }

// NewCSV returns a printer of CSV with a header. As in PostgreSQL's, NULL is an empty field, and an empty text is "".
func NewCSV(w io.Writer) Printer { return csvPrinter{newOutput(w)} }

func (p csvPrinter) Columns(names []string) error {
	header := make([]sqlrows.Cell, len(names))
	for i, name := range names {
		header[i] = sqlrows.Cell{Kind: sqlrows.Text, Text: name}
	}
	return p.Row(header)
}

func (p csvPrinter) Row(cells []sqlrows.Cell) error {
	for i, c := range cells {
		if i > 0 {
			p.add(",")
		}
		switch {
		case c.Kind == sqlrows.Null && len(cells) == 1:
			p.add(`""`) // most readers skip an empty line, and would lose the row
		case c.Kind == sqlrows.Null:
		case c.Kind == sqlrows.Text && looksLikeFormula(c.Text):
			p.add(quoted("'" + c.Text))
		default:
			p.add(field(c.Text))
		}
	}
	return p.endLine()
}

// looksLikeFormula reports whether a spreadsheet may compute a text. Some skip white space first, and some take
// the wide signs of East Asia. Apostrophes are skipped too, so that "=x" and "'=x" give different fields.
func looksLikeFormula(text string) bool {
	rest := strings.TrimLeftFunc(text, func(r rune) bool {
		return r == '\'' || unicode.IsSpace(r) || !unicode.IsGraphic(r)
	})
	return strings.IndexAny(rest, "=+-@＝＋－＠") == 0
}

// field also quotes the separators of other dialects, at which a spreadsheet could begin a cell with a formula.
func field(text string) string {
	if text == "" || text != strings.TrimSpace(text) || strings.ContainsAny(text, "\",;\t\r\n") {
		return quoted(text)
	}
	return text
}

func quoted(text string) string { return `"` + strings.ReplaceAll(text, `"`, `""`) + `"` }
