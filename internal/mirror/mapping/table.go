package mapping

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/sheaf-go/sheaf/internal/codec"
	"github.com/sheaf-go/sheaf/internal/rows"
)

// Type is that of a column.
type Type uint8

// The types of columns. Mirrors store their numbers, so a new one goes to the end.
const (
	Text Type = iota
	Integer
	Unsigned // a uint64, which may not fit an Integer
	Decimal  // a number of any size, as text
	Float
	Bool
	Time
	Bytes
	JSON
)

// The columns that no field gives.
const (
	IDColumn     = "_id"
	TenantColumn = "_tenant" // the id up to its first slash; empty if it has none
	RowColumn    = "_row"
	ValueColumn  = "_value" // a value that is no struct
)

const (
	maxName    = 63 // PostgreSQL cuts longer names
	maxColumns = 1000
)

// Column is one of a table.
type Column struct {
	Name  string // in lower case, for SQL
	Label string // as it is stored, such as Ship_City
	Type  Type

	// Guessed says that only the program can write the values as text. A tool shows what is stored.
	Guessed bool

	field string // for errors, such as Order.Ship.City
}

// Table has the entities of a kind, the rows of a collection, or the states of a stream app.
type Table struct {
	Name    string   // such as order or order_lines
	Of      string   // such as Order or Order.lines
	Columns []Column // begin with _id, _tenant and, in a collection, _row
	Fixed   int      // the number of those
	Seed    uint64   // differs whenever the same stored bytes would give other values

	whole    *part
	rowKey   *codec.Outline // nil unless it is a collection
	entities bool
	id       func([]byte) (string, error) // see [Types].Key
	recode   func([]byte) ([]byte, error) // see [Types.recoder]
}

// part is a value that fills some columns: a struct whose fields do, or anything else in one column.
type part struct {
	of      *codec.Outline // may be a pointer
	spreads bool
	fields  []*part // as in the outline of the struct; nil for a hidden one
	width   int     // its number of columns
	field   string  // see [Column]
}

func newTable(of string, o Outlined, types Types) *Table {
	t := &Table{Name: strings.ToLower(strings.ReplaceAll(of, ".", "_")), Of: of, rowKey: o.Key}
	t.recode = types.recoder()
	t.id = types.Key
	t.entities = types.Entities
	t.addColumn(IDColumn, Text, "the id")
	t.addColumn(TenantColumn, Text, "the tenant")
	switch {
	case o.Key == nil:
	case o.Key.Sort == codec.SortText:
		t.addColumn(RowColumn, Text, "the key")
	default:
		t.addColumn(RowColumn, Integer, "the key")
	}
	t.Fixed = len(t.Columns)
	t.whole = t.addPart(o.Value, "", of, nil)
	t.Seed = seedOf(t.Columns, o.Value)
	return t
}

func (t *Table) addColumn(label string, typ Type, field string) {
	t.Columns = append(t.Columns, Column{Name: strings.ToLower(label), Label: label, Type: typ, field: field})
}

// addPart adds the columns of a value. The argument outer lists the structs around it.
func (t *Table) addPart(o *codec.Outline, label, field string, outer []*codec.Outline) *part {
	p, inner := &part{of: o, field: field}, o.Pointee()
	if inner.Sort != codec.SortStruct || slices.Contains(outer, inner) {
		t.addColumn(LabelOf(label), typeOf(inner), field)
		t.Columns[len(t.Columns)-1].Guessed = isGuessed(inner)
		p.width = 1
		return p
	}
	p.spreads = true
	p.fields = make([]*part, len(inner.Fields))
	for i, f := range inner.Fields {
		if !f.Hidden {
			p.fields[i] = t.addPart(f.Of, JoinLabel(label, f.Name), field+"."+f.Name, append(outer, inner))
			p.width += p.fields[i].width
		}
	}
	return p
}

// JoinLabel returns the label of a field in a struct with a label, which is empty for the whole value.
func JoinLabel(outer, name string) string {
	if outer == "" {
		return EscapeText(name)
	}
	return outer + "_" + EscapeText(name)
}

// LabelOf returns the label of the column for what [JoinLabel] has returned. A tag can give a field the
// name of a fixed column, as _id for MongoDB. Its column is then _value_id.
func LabelOf(joined string) string {
	switch strings.ToLower(joined) {
	case IDColumn, TenantColumn, RowColumn:
		return ValueColumn + joined
	}
	return cmp.Or(joined, ValueColumn)
}

func typeOf(o *codec.Outline) Type {
	switch o.Sort {
	case codec.SortText, codec.SortSpelled:
		return Text
	case codec.SortInt:
		return Integer
	case codec.SortUint:
		if o.Size < 64 {
			return Integer
		}
		return Unsigned
	case codec.SortBig, codec.SortDecimal:
		return Decimal
	case codec.SortFloat:
		return Float
	case codec.SortBool:
		return Bool
	case codec.SortTime:
		return Time
	case codec.SortBytes:
		return Bytes
	default:
		return JSON
	}
}

// check reports what a database would refuse.
func (t *Table) check() error {
	const remedy = `rename it by a tag, or leave it out with json:"-"`
	if len(t.Name) > maxName {
		return fmt.Errorf("%s would be a table with a name of more than %d bytes: leave its kind out", t.Of, maxName)
	}
	if len(t.Columns) > maxColumns {
		const text = `%s would have %d columns, and a table has at most %d: leave fields out with json:"-"`
		return fmt.Errorf(text, t.Of, len(t.Columns), maxColumns)
	}
	var faults []error
	taken := map[string]string{}
	for _, c := range t.Columns {
		if other, is := taken[c.Name]; is {
			const text = "%s would be the column %s, like %s: %s"
			faults = append(faults, fmt.Errorf(text, c.field, c.Name, other, remedy))
		}
		if len(c.Name) > maxName {
			const text = "%s would be a column with a name of more than %d bytes: %s"
			faults = append(faults, fmt.Errorf(text, c.field, maxName, remedy))
		}
		taken[c.Name] = c.field
	}
	return errors.Join(faults...)
}

// AppendKey appends the values of the fixed columns. The key is the stored one of an entity, never that
// of a page, or of a stream app's state.
func (t *Table) AppendKey(dst []any, key string, row []byte) ([]any, error) {
	id := key
	if t.entities {
		_, id, _ = strings.Cut(key, "/")
	} else if t.id != nil {
		var err error
		if id, err = t.id([]byte(key)); err != nil {
			return dst, fmt.Errorf("read the key %.100q: %w", key, err)
		}
	}
	id = EscapeText(id)
	var tenant any = "" // a constant needs no allocation
	if before, _, has := strings.Cut(id, "/"); has {
		tenant = before
	}

	const numberSize = 8
	switch {
	case t.rowKey == nil:
		return append(dst, id, tenant), nil
	case t.rowKey.Sort == codec.SortText:
		return append(dst, id, tenant, EscapeText(string(row))), nil
	case len(row) != numberSize:
		return dst, fmt.Errorf("the key %.100q of a row of %s is no number: %w", row, t.Of, rows.ErrDamaged)
	}
	return append(dst, id, tenant, rows.IntOf(row)), nil
}
