package rowprint

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"slices"

	"github.com/sheaf-go/sheaf/cmd/internal/cli"
	"github.com/sheaf-go/sheaf/internal/admin/sqlrows"
)

type jsonPrinter struct {
	output
	values *jsonValues
	keys   []string // encoded
}

// NewJSON returns a printer of an object for each row, with its fields in the order of the columns.
func NewJSON(w io.Writer) Printer { return &jsonPrinter{output: newOutput(w), values: newJSONValues()} }

func (p *jsonPrinter) Columns(names []string) error {
	for _, name := range distinct(names) {
		p.keys = append(p.keys, p.values.of(sqlrows.Cell{Kind: sqlrows.Text, Text: name}))
	}
	return nil
}

func (p *jsonPrinter) Row(cells []sqlrows.Cell) error {
	p.add("{")
	for i, c := range cells {
		if i > 0 {
			p.add(",")
		}
		p.add(p.keys[i])
		p.add(":")
		p.add(p.values.of(c))
	}
	p.add("}")
	return p.endLine()
}

// distinct numbers the repeats of a name, as in _id and _id_2, since a reader keeps only one field of each name.
// A number never takes the name that another column has of its own.
func distinct(names []string) []string {
	taken := make(map[string]bool, len(names))
	for _, name := range names {
		taken[name] = true
	}
	keys := slices.Clone(names)
	for i, name := range names {
		if !slices.Contains(names[:i], name) {
			continue
		}
		for n := 2; taken[keys[i]]; n++ {
			keys[i] = fmt.Sprintf("%s_%d", name, n)
		}
		taken[keys[i]] = true
	}
	return keys
}

// jsonValues encodes cells, and escapes each character that cannot be seen.
type jsonValues struct {
	buffer  bytes.Buffer
	encoder *json.Encoder
}

func newJSONValues() *jsonValues {
	v := &jsonValues{}
	v.encoder = cli.JSON(&v.buffer)
	v.encoder.SetEscapeHTML(false)
	return v
}

func (v *jsonValues) of(c sqlrows.Cell) string {
	var value any
	switch c.Kind {
	case sqlrows.Text:
		value = c.Text
	case sqlrows.JSON:
		value = json.RawMessage(c.Text)
	default:
		return c.Text
	}
	v.buffer.Reset()
	_ = v.encoder.Encode(value) // the JSON of a cell is valid
	return string(bytes.TrimSuffix(v.buffer.Bytes(), []byte("\n")))
}
