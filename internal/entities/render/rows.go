package render

import (
	"bytes"
	"errors"
	"fmt"
	"strconv"

	"github.com/fxamacker/cbor/v2"

	"github.com/sheaf-go/sheaf/internal/codec"
	"github.com/sheaf-go/sheaf/internal/codec/display"
	"github.com/sheaf-go/sheaf/internal/entities/work"
	"github.com/sheaf-go/sheaf/internal/rows"
)

// Row is a row of a collection, decoded for package json.
type Row struct {
	Key   any // a text or a number
	Value any
}

// Collection shows one collection of an entity. The zero Collection has no rows.
type Collection struct {
	Name string // without its kind
	Tree *rows.Tree

	of     rows.Whole
	values Renderer
	read   func(encoded []byte) (any, error)
}

// Collections returns those of an entity by their names, without the trees of the library.
func (r Renderer) Collections(of rows.Whole) (map[string]Collection, error) {
	head, err := of.Decode()
	if len(head.Trees) == 0 {
		return nil, err
	}
	reader, err := display.NewReader()
	all := map[string]Collection{}
	for _, tree := range head.Trees {
		if name, isCollection := tree.OwnName(); isCollection {
			all[name] = Collection{display.Text(name), tree, of, r, reader.Read}
		}
	}
	return all, err
}

// Show decodes a row. A value that only the program can read stays bytes.
func (c Collection) Show(row rows.Row) Row {
	shown := Row{Key: display.Text(string(row.Key)), Value: row.Value}
	if c.Tree.Root.Keys() != rows.TextKeys {
		shown.Key = rows.IntOf(row.Key)
	}
	name, encoded := codec.RowsOf+c.Tree.Root.Collection(), row.Value
	if codec.IsMessage(c.values.types[name]) {
		encoded, _ = cbor.Marshal(encoded) // as a legend expects a message; bytes cannot fail
	}
	if value, err := c.read(c.values.prepare(name, encoded)); err == nil {
		shown.Value = value
	}
	return shown
}

// From returns the rows from a key on, which is written as a person would; all if it is empty.
func (c Collection) From(key string) ([]rows.Row, error) {
	span := rows.Span{From: []byte(key)}
	if key != "" && c.Tree.Root.Keys() != rows.TextKeys {
		number, err := strconv.ParseInt(key, 10, 64)
		if err != nil {
			return nil, fmt.Errorf("%.100q is no key of the collection %q: want a number", key, c.Name)
		}
		span.From = rows.IntKey(number)
	}
	return c.of.Rows(c.Tree, span)
}

// Compare calls yield for each key whose bytes differ in another collection. A row is nil if it is missing.
func (c Collection) Compare(other Collection, yield func(own, others *Row)) error {
	x, errX := c.From("")
	y, errY := other.From("")
	if err := errors.Join(errX, errY); err != nil {
		return err
	}
	for len(x)+len(y) > 0 {
		switch {
		case len(y) == 0 || len(x) > 0 && bytes.Compare(x[0].Key, y[0].Key) < 0:
			yield(new(c.Show(x[0])), nil)
			x = x[1:]
		case len(x) == 0 || !bytes.Equal(x[0].Key, y[0].Key):
			yield(nil, new(other.Show(y[0])))
			y = y[1:]
		default:
			if !bytes.Equal(x[0].Value, y[0].Value) {
				yield(new(c.Show(x[0])), new(other.Show(y[0])))
			}
			x, y = x[1:], y[1:]
		}
	}
	return nil
}

// CountRows replaces the bytes of an entity's head by the sizes of its trees, in a state that a
// [display.Reader] has decoded. It leaves out the pages and the eras, which differ between equal runs.
func (r Renderer) CountRows(state any) {
	envelope, _ := state.(map[string]any)
	stored, has := envelope[codec.RowsField].([]byte)
	if !has || !r.entities {
		return
	}
	head, err := rows.DecodeHead(stored)
	if err != nil {
		return // whoever reads the rows reports that
	}
	trees := map[string]any{}
	for _, tree := range head.Trees {
		if tree.Root.Collection() == work.TreeName {
			continue // its rows are among the pending items
		}
		name, isCollection := tree.OwnName()
		if !isCollection {
			name = "(" + tree.Root.Collection() + ")"
		}
		counts := map[string]any{"Len": tree.Len}
		if isCollection && tree.Last > 0 {
			counts["Last"] = tree.Last
		}
		trees[display.Text(name)] = counts
	}
	envelope[codec.RowsField] = trees
	if len(trees) == 0 {
		delete(envelope, codec.RowsField)
	}
}
