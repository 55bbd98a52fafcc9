package storetool

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"github.com/sheaf-go/sheaf/cmd/internal/cli"
	"github.com/sheaf-go/sheaf/internal/admin/lifecycle"
	"github.com/sheaf-go/sheaf/internal/codec/display"
	"github.com/sheaf-go/sheaf/internal/entities/render"
)

// This file has what export, get and diff print of the collections of entities.

// exportedRow is a line of an export. It follows that of its entity.
type exportedRow struct {
	Key        string `json:"key"`
	Collection string `json:"collection"`
	Row        any    `json:"row"`
	Value      any    `json:"value"`
}

// rowPrinter prints some rows of an entity.
type rowPrinter struct {
	values     render.Renderer
	collection string // empty for all
	from       string // the lowest key; empty for the first
	most       uint   // of each collection
	notes      io.Writer
}

func (p rowPrinter) print(lines *json.Encoder, e lifecycle.Joined) error {
	all, err := p.values.Collections(e.Rows)
	if err != nil {
		return err
	}
	names := slices.Sorted(maps.Keys(all))
	if p.collection != "" {
		// The collection may have its kind before it, as sheaf export takes it.
		name := p.collection
		if !slices.Contains(names, name) {
			kind, _, _ := strings.Cut(string(e.Key), "/")
			name = strings.TrimPrefix(name, kind+".")
		}
		if !slices.Contains(names, name) {
			return fmt.Errorf("%.200q has no collection %.100q, only %q", e.Key, p.collection, names)
		}
		names = []string{name}
	}
	for _, name := range names {
		if err := p.printCollection(lines, display.Text(string(e.Key)), all[name]); err != nil {
			return err
		}
	}
	return nil
}

func (p rowPrinter) printCollection(lines *json.Encoder, key string, c render.Collection) error {
	found, err := c.From(p.from)
	if err != nil {
		return err
	}
	for i, stored := range found {
		row := c.Show(stored)
		if uint(i) == p.most {
			const text = "sheaf: %s has %s more rows, from the key %s on: use --rows, or --collection with --from\n"
			fmt.Fprintf(p.notes, text, cli.Text(c.Name), cli.Count(int64(len(found)-i)), jsonText(row.Key))
			break
		}
		if err := lines.Encode(exportedRow{key, c.Name, row.Key, row.Value}); err != nil {
			return err
		}
	}
	return nil
}

// mostRowChanges bounds the rows in the line of one entity.
const mostRowChanges = 100

// rowComparer compares the rows of entities in two stores.
type rowComparer struct {
	first, other render.Renderer
	fields       fieldComparer
}

// addTo adds the rows that differ between two entries, of which one may be nil.
func (c rowComparer) addTo(change *keyChange, a, b *lifecycle.Joined) error {
	var none lifecycle.Joined
	x, errX := c.first.Collections(cmp.Or(a, &none).Rows)
	y, errY := c.other.Collections(cmp.Or(b, &none).Rows)
	if err := errors.Join(errX, errY); err != nil {
		return err
	}
	names := slices.AppendSeq(slices.Collect(maps.Keys(x)), maps.Keys(y))
	slices.Sort(names)

	shown := 0
	for _, name := range slices.Compact(names) {
		err := x[name].Compare(y[name], func(before, after *render.Row) {
			switch fields := c.between(name, before, after); {
			case len(fields) == 0:
			case shown == mostRowChanges:
				change.MoreRows++
			default:
				shown++
				change.Fields = append(change.Fields, fields...)
			}
		})
		if err != nil {
			return err
		}
	}
	return nil
}

func (c rowComparer) between(collection string, a, b *render.Row) []fieldChange {
	path := fmt.Sprintf("rows.%s[%v]", collection, cmp.Or(a, b).Key)
	switch {
	case a == nil:
		return []fieldChange{{path, nil, b.Value}}
	case b == nil:
		return []fieldChange{{path, a.Value, nil}}
	}
	return c.fields.add(nil, path, a.Value, b.Value)
}
