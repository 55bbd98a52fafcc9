package explain

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/sheaf-go/sheaf/internal/codec"
	"github.com/sheaf-go/sheaf/internal/entities/render"
	"github.com/sheaf-go/sheaf/internal/rows"
)

// The page of an entity shows so many rows of each collection, and so many characters of each.
const (
	MostRows    = 20
	mostRowText = 1000
)

// Collection has the newest rows of a log, or the first ones of another collection.
type Collection struct {
	Name string
	Len  int
	Rows []Row  `json:",omitempty"`
	Note string `json:",omitempty"` // which rows are missing, and why
}

// Row is a row as text. Its value is JSON, unless that was too long and is cut off.
type Row struct{ Key, Value string }

// ReadRowsFunc returns the first rows of a span: at least [MostRows], if it has as many.
type ReadRowsFunc func(collection string, s rows.Span) ([]rows.Row, error)

// Collections tells about those of the entity. It reads only those that have pages.
func (s *State) Collections(read ReadRowsFunc) (all []Collection, _ error) {
	byName, err := s.app.values.Collections(rows.Whole{Owner: s.key, Head: codec.RowsIn(s.encoded)})
	for _, name := range slices.Sorted(maps.Keys(byName)) {
		all = append(all, explainCollection(byName[name], read))
	}
	return all, err
}

func explainCollection(of render.Collection, read ReadRowsFunc) Collection {
	c, root := Collection{Name: Visible(of.Name), Len: of.Tree.Len}, of.Tree.Root
	span, which := rows.Span{}, "first"
	if root.Keys() == rows.LogKeys {
		span, which = rows.Span{Backward: true}, "newest"
	}

	var found []rows.Row
	var err error
	if root.IsLeaf() {
		found = root.AppendRows(nil, &span)
	} else {
		found, err = read(root.Collection(), span)
	}
	for _, stored := range found[:min(len(found), MostRows)] {
		c.Rows = append(c.Rows, explainRow(of.Show(stored)))
	}

	switch {
	case err != nil:
		c.Note = "The rows cannot be read now: " + Visible(err.Error()) + "."
	case c.Len > MostRows:
		c.Note = fmt.Sprintf("These are the %s %d rows. The command sheaf get prints others.", which, len(c.Rows))
	}
	return c
}

func explainRow(row render.Row) Row {
	var whole strings.Builder
	encoder := json.NewEncoder(&whole)
	encoder.SetEscapeHTML(false)
	_ = encoder.Encode(row.Value) // it was decoded for that package

	text := strings.TrimSpace(whole.String())
	if short := fmt.Sprintf("%.*s", mostRowText, text); short != text {
		text = short + "…"
	}
	return Row{Key: Visible(fmt.Sprint(row.Key)), Value: Visible(text)}
}
