// Package scanning reads the rows of a query into Go values. It undoes package mapping, and takes what
// the drivers of SQLite and PostgreSQL deliver.
package scanning

import (
	"database/sql"
	"fmt"
	"reflect"
	"slices"
	"strings"
)

// Scanner reads the rows of one result. Only one goroutine may use it.
type Scanner struct {
	columns []column
	values  []any // of the current row
	targets []any // point to those
}

// column is one of a result.
type column struct {
	name   string
	isDate bool   // the driver delivers its days as times
	field  *field // nil if it is skipped
}

// New returns a scanner into values of a type. A field takes the column that it would be in a mirror.
// A value that is no struct takes the only column. A column without a field is an error, unless its name
// begins with _, or ignored says so. That function may be nil.
func New(t reflect.Type, columns []*sql.ColumnType, ignored func(name string) bool) (*Scanner, error) {
	s := &Scanner{values: make([]any, len(columns))}
	var names []string
	for i, c := range columns {
		name := strings.ToLower(c.Name())
		names = append(names, name)
		s.columns = append(s.columns, column{name: name, isDate: strings.EqualFold(c.DatabaseTypeName(), "date")})
		s.targets = append(s.targets, &s.values[i])
	}
	skips := func(name string) bool { return strings.HasPrefix(name, "_") || ignored != nil && ignored(name) }
	fields, err := match(t, names, skips)
	if err != nil {
		return nil, err
	}
	for i := range s.columns {
		s.columns[i].field = fields[i]
	}
	return s, nil
}

// Fits reports whether another result has the same columns.
func (s *Scanner) Fits(names []string) bool {
	return slices.EqualFunc(s.columns, names, func(c column, name string) bool { return strings.EqualFold(c.name, name) })
}

// Scan reads the current row into an addressable value of the scanner's type. NULL reads as zero.
func (s *Scanner) Scan(rows *sql.Rows, into reflect.Value) error {
	if err := rows.Scan(s.targets...); err != nil {
		return err
	}
	into.SetZero()
	for i, c := range s.columns {
		value := s.values[i]
		if c.field == nil || value == nil {
			continue
		}
		if err := c.field.set(c.field.in(into), cell{value, c.isDate}); err != nil {
			return fmt.Errorf("read the column %q into %s: %w", c.name, c.field.goName, err)
		}
	}
	return nil
}

// match returns the field for each column of a result.
func match(t reflect.Type, names []string, skips func(string) bool) ([]*field, error) {
	free := fieldsOf(t)
	matched := make([]*field, len(names))
	if len(free) > 0 && free[0].path == nil && (len(free) == 1 || len(names) == 1) {
		return matched, matchWhole(free[0], names, matched)
	}

	// Each pass gives the columns that are left the outermost free field that fits.
	pass := func(fits func(f *field, name string) bool) {
		for i, name := range names {
			at := slices.IndexFunc(free, func(f *field) bool { return fits(f, name) })
			if matched[i] == nil && at >= 0 && slices.Index(names, name) == i {
				matched[i] = free[at]
				free = slices.Delete(free, at, at+1)
			}
		}
	}

	// In struct{ ID string; Order }, the outer ID is meant for _id, also if the Order has one of its own.
	pass(func(f *field, name string) bool { return name == "_"+f.name && f.shadows })
	pass(func(f *field, name string) bool { return name == f.name })
	pass(func(f *field, name string) bool { return name == "_"+f.name || "_value"+name == f.name })
	pass(func(f *field, name string) bool { return !skips(name) && strings.ReplaceAll(name, "_", "") == f.loose })

	for i, name := range names {
		first := slices.Index(names, name)
		switch {
		case first < i && matched[first] != nil:
			return nil, fmt.Errorf("two columns are named %q: select only one, or rename the other with AS", name)
		case matched[i] == nil && !skips(name):
			return nil, fmt.Errorf("%v has no field for the column %q: add one, or name the column with AS", t, name)
		}
	}
	return matched, nil
}

// matchWhole finds the column for a value that is no struct.
func matchWhole(whole *field, names []string, matched []*field) error {
	at := slices.Index(names, whole.name)
	if len(names) == 1 {
		at = 0
	}
	if at < 0 {
		const text = "a %s takes one column, and the query has %d: select one, or read into a struct"
		return fmt.Errorf(text, whole.goName, len(names))
	}
	matched[at] = whole
	return nil
}
