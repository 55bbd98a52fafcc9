package mapping

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/sheaf-go/sheaf/internal/codec"
	"github.com/sheaf-go/sheaf/internal/rows"
)

// Schema has the tables of an app. It never changes, so goroutines may share it.
type Schema struct {
	tables   []*Table
	byOf     map[string]*Table
	entities bool
}

// NewSchema returns the tables of some kinds and of their collections; of all kinds if none is named.
// The one kind of a stream app is [States]. It fails if a database would refuse one of those tables.
func NewSchema(t Types, kinds []string) (*Schema, error) {
	s, err := NewLooseSchema(t, kinds)
	if err != nil {
		return nil, err
	}
	var faults []error
	for i, table := range s.tables {
		if i > 0 && s.tables[i-1].Name == table.Name {
			const text = "%s and %s would both be the table %s: rename one, or leave its kind out"
			faults = append(faults, fmt.Errorf(text, s.tables[i-1].Of, table.Of, table.Name))
		}
		faults = append(faults, table.check())
	}
	if err := errors.Join(faults...); err != nil {
		return nil, err
	}
	return s, nil
}

// NewLooseSchema is [NewSchema] without the limits of databases, for an export.
func NewLooseSchema(t Types, kinds []string) (*Schema, error) {
	all := t.outlines()
	names := slices.Sorted(maps.Keys(all))
	known := slices.DeleteFunc(slices.Clone(names), func(of string) bool { return all[of].Key != nil })
	for _, kind := range kinds {
		if !slices.Contains(known, kind) {
			return nil, fmt.Errorf("the app has no kind %.100q; its kinds are %q", kind, known)
		}
	}

	s := &Schema{byOf: map[string]*Table{}, entities: t.Entities}
	for _, of := range names {
		if kind, _, _ := strings.Cut(of, "."); len(kinds) == 0 || slices.Contains(kinds, kind) {
			table := newTable(of, all[of], t)
			s.tables = append(s.tables, table)
			s.byOf[of] = table
		}
	}
	slices.SortStableFunc(s.tables, func(a, b *Table) int { return strings.Compare(a.Name, b.Name) })
	return s, nil
}

// Tables returns all tables in the order of their names.
func (s *Schema) Tables() []*Table { return slices.Clone(s.tables) }

// Table returns that of a kind or a collection; nil if the schema has none.
func (s *Schema) Table(of string) *Table { return s.byOf[of] }

// HasEntities reports false for a stream app.
func (s *Schema) HasEntities() bool { return s.entities }

// Takes reports whether the stored key of an entity or a page can have items.
func (s *Schema) Takes(key []byte) bool { return s.tableOfKey(key) != nil }

// tableOfKey returns the table of the kind to which a key belongs; nil if the schema has none.
func (s *Schema) tableOfKey(key []byte) *Table {
	if !s.entities {
		return s.tables[0]
	}
	kind, _, _ := bytes.Cut(rows.Owner(key), []byte("/"))
	return s.byOf[string(kind)]
}

// Item is what becomes one row. It shares the stored bytes.
type Item struct {
	Table *Table
	Row   []byte // its key in a collection
	Value []byte
}

var errNoEnvelope = errors.New("the stored bytes are no state of an entity")

// AppendItems appends the items of a stored key: an entity with the rows in its head, the rows of a page,
// or the state of a stream app.
func (s *Schema) AppendItems(dst []Item, key, value []byte) ([]Item, error) {
	table := s.tableOfKey(key)
	if table == nil {
		return dst, nil
	}
	if !s.entities {
		return append(dst, Item{Table: table, Value: value}), nil
	}
	own, stored, ok := codec.OpenEnvelope(value)
	if !ok {
		return dst, errNoEnvelope
	}
	if rows.IsPage(key) {
		if !rows.Node(stored).Valid() {
			return dst, rows.ErrDamaged
		}
		return s.appendRows(dst, stored), nil
	}

	head, err := rows.DecodeHead(stored)
	if err != nil {
		return dst, err
	}
	if own != nil { // a deleted entity keeps its key while its calls are pending
		dst = append(dst, Item{Table: table, Value: own})
	}
	for _, tree := range head.Trees {
		dst = s.appendRows(dst, tree.Root)
	}
	return dst, nil
}

func (s *Schema) appendRows(dst []Item, n rows.Node) []Item {
	// A tree of the library has no table, even if a kind has its name.
	table := s.byOf[n.Collection()]
	if table == nil || table.rowKey == nil {
		return dst
	}
	for key, value := range n.Rows() {
		dst = append(dst, Item{Table: table, Row: key, Value: value})
	}
	return dst
}
