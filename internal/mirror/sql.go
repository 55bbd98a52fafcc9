package mirror

import (
	"slices"
	"strconv"
	"strings"

	"github.com/zeebo/xxh3"

	"github.com/sheaf-go/sheaf/internal/mirror/mapping"
)

// This file writes the SQL of the mirror. Only names of the program's types enter it: each value is an argument.

func quote(name string) string { return `"` + strings.ReplaceAll(name, `"`, `""`) + `"` }

func namesOf(columns []mapping.Column) []string {
	names := make([]string, len(columns))
	for i, c := range columns {
		names[i] = quote(c.Name)
	}
	return names
}

// keyOf returns the columns that tell the rows of a table apart.
func keyOf(t *mapping.Table) string {
	if isCollection(t) {
		return "_id, _row"
	}
	return "_id"
}

// rowColumn is the place of _row.
const rowColumn = 2

func isCollection(t *mapping.Table) bool { return t.Fixed > rowColumn }

// keyIndexOf returns the name of the index of a table's key. The table's own name may leave no room for more.
func keyIndexOf(table string) string {
	return "_sheaf_key_" + strconv.FormatUint(xxh3.HashString(table), 16)
}

// definition follows CREATE TABLE.
func (m *Mirror) definition(t *mapping.Table) string {
	columns := make([]string, len(t.Columns))
	for i, c := range t.Columns {
		columns[i] = m.declaration(c)
	}
	return quote(t.Name) + " (" + strings.Join(columns, ", ") + ")"
}

func (m *Mirror) declaration(c mapping.Column) string {
	return quote(c.Name) + " " + m.dialect.Types[c.Type]
}

// parameters returns a list of n placeholders.
func (m *Mirror) parameters(first, n int) string {
	all := make([]string, n)
	for i := range all {
		all[i] = m.dialect.Parameter(first + i)
	}
	return strings.Join(all, ", ")
}

// verb says what a statement does with its rows.
type verb int

const (
	inserts verb = iota // into a table without an index
	upserts
	touches // an upsert that sets only the columns which no index has; see [step.write]
	deletes
	selects
)

// target is what a batch of rows does.
type target struct {
	table *mapping.Table // nil for _sheaf_keys
	verb  verb
}

// width returns the number of arguments for each row.
func (t target) width() int {
	switch {
	case t.table == nil && t.verb == upserts:
		return 3
	case t.table == nil:
		return 2
	case t.verb == deletes:
		return t.table.Fixed - 1 // without _tenant
	}
	return len(t.table.Columns)
}

type textName struct {
	target
	rows int
}

// textOf returns the statement of a target for a number of rows. The drivers prepare each text once.
func (m *Mirror) textOf(t target, rows int) string {
	name := textName{t, rows}
	if _, known := m.texts[name]; !known {
		// The comment keeps a driver from reusing a plan for the columns of another release.
		m.texts[name] = "/* " + m.release + " */ " + m.compose(t, rows)
	}
	return m.texts[name]
}

func (m *Mirror) compose(t target, rows int) string {
	if t.verb == selects {
		return "SELECT key, items FROM _sheaf_keys WHERE vnode = " + m.parameters(1, 1) +
			" AND key IN (" + m.parameters(2, rows) + ")"
	}
	tuples := make([]string, rows)
	for i := range tuples {
		tuples[i] = "(" + m.parameters(1+i*t.width(), t.width()) + ")"
	}
	if t.table == nil && t.verb == deletes {
		return deletion("_sheaf_keys", "vnode, key", tuples)
	}
	if t.table == nil {
		return "INSERT INTO _sheaf_keys (vnode, key, items) VALUES " + strings.Join(tuples, ", ") +
			" ON CONFLICT (vnode, key) DO UPDATE SET items = excluded.items"
	}
	if t.verb == deletes {
		return deletion(quote(t.table.Name), keyOf(t.table), tuples)
	}

	insert := "INSERT INTO " + quote(t.table.Name) + " AS had (" + strings.Join(namesOf(t.table.Columns), ", ") +
		") VALUES " + strings.Join(tuples, ", ")
	if t.verb == inserts {
		return insert
	}
	set := t.table.Columns[t.table.Fixed:]
	if t.verb == touches {
		set = m.unindexed[t.table]
	}
	return insert + " ON CONFLICT (" + keyOf(t.table) + ") " + updateOf(t.table, set)
}

// findUnindexed returns the columns that no index names, for the tables that also have others. It goes by the text, so
// it may take a column for indexed, which costs only time.
func (m *Mirror) findUnindexed() map[*mapping.Table][]mapping.Column {
	all := map[*mapping.Table][]mapping.Column{}
	for _, t := range m.program.Schema.Tables() {
		fields := t.Columns[t.Fixed:]
		isIndexed := func(c mapping.Column) bool {
			return slices.ContainsFunc(m.program.Statements, func(text string) bool {
				s := parseStatement(text)
				return !s.isView() && Mentions(s.rest, t.Name) && Mentions(s.rest, c.Name)
			})
		}
		if rest := slices.DeleteFunc(slices.Clone(fields), isIndexed); len(rest) > 0 && len(rest) < len(fields) {
			all[t] = rest
		}
	}
	return all
}

// deletion spells each row out, since only so do both engines use the index.
func deletion(table, key string, tuples []string) string {
	equals := "(" + key + ") = "
	return "DELETE FROM " + table + " WHERE " + equals + strings.Join(tuples, " OR "+equals)
}

// updateOf returns the end of an upsert that sets some columns, and leaves an equal row alone.
func updateOf(t *mapping.Table, set []mapping.Column) string {
	var sets, differences []string
	for _, name := range namesOf(set) {
		sets = append(sets, name+" = excluded."+name)
	}
	for _, c := range t.Columns[t.Fixed:] {
		name := quote(c.Name)
		if c.Type == mapping.Decimal { // as numbers, 1.5 and 1.50 are equal
			name += " || ''"
		}
		differences = append(differences, "had."+name+" IS DISTINCT FROM excluded."+name)
	}
	if len(sets) == 0 {
		return "DO NOTHING"
	}
	return "DO UPDATE SET " + strings.Join(sets, ", ") + " WHERE " + anyOf(differences)
}

// anyOf joins conditions as a flat tree, since SQLite bounds the depth of an expression.
func anyOf(conditions []string) string {
	if len(conditions) == 1 {
		return conditions[0]
	}
	half := len(conditions) / 2
	return "(" + anyOf(conditions[:half]) + " OR " + anyOf(conditions[half:]) + ")"
}
