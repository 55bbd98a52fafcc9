package mirror

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/sheaf-go/sheaf/backend"
)

// This file checks the indexes and views of a program when it opens its mirror, and the names that the mirror takes.

// statement is the head of a CREATE INDEX or a CREATE VIEW.
type statement struct {
	sort string // INDEX or VIEW; empty for any other text
	name string // without quotes
	rest string // follows the name
}

var statementForm = regexp.MustCompile(`(?is)^\s*CREATE\s+(INDEX|VIEW)\s+(?:IF\s+NOT\s+EXISTS\s+)?("[^"]+"|\w+)` +
	`(\s*(?:\bON\b|\bAS\b|\()(?:'[^']*'|[^;'])*);?\s*$`)

func parseStatement(text string) statement {
	parts := statementForm.FindStringSubmatch(text)
	if parts == nil {
		return statement{}
	}
	name, isQuoted := strings.CutPrefix(parts[2], `"`)
	if !isQuoted {
		name = strings.ToLower(name)
	}
	return statement{sort: strings.ToUpper(parts[1]), name: strings.TrimSuffix(name, `"`), rest: parts[3]}
}

func (s statement) isView() bool { return s.sort == "VIEW" }

func (s statement) drop() string { return "DROP " + s.sort + " IF EXISTS " + quote(s.name) }

// trial returns the statement for temporary tables.
func (s statement) trial() string {
	if s.isView() {
		return "CREATE TEMP VIEW " + quote(s.name) + s.rest
	}
	return "CREATE INDEX " + quote(s.name) + s.rest
}

// tryStatements runs them on temporary tables, so that a mistake fails at the start, and not after the rows are in.
func (m *Mirror) tryStatements(ctx context.Context) error {
	if len(m.program.Statements) == 0 {
		return nil
	}
	return m.onTemporaryTables(ctx, func(tx *sql.Tx) error {
		for _, text := range m.program.Statements {
			if err := m.try(ctx, tx, text); err != nil {
				return &backend.ConfigError{
					Key: "a statement of the mirror", Value: strconv.Quote(text), Problem: "cannot be used",
					Remedy: err.Error(),
				}
			}
		}
		return nil
	})
}

// Check returns the mistake in a query, before the tables have rows. It does not run the query.
func (m *Mirror) Check(ctx context.Context, text string) error {
	return m.onTemporaryTables(ctx, func(tx *sql.Tx) error {
		prepared, err := tx.PrepareContext(ctx, text)
		if err != nil {
			return err
		}
		return prepared.Close()
	})
}

func (m *Mirror) onTemporaryTables(ctx context.Context, try func(*sql.Tx) error) error {
	tx, err := m.engine.Writer().BeginTx(ctx, nil)
	if err != nil {
		return err
	}
	defer tx.Rollback() //nolint:errcheck // it is only a trial

	for _, t := range m.program.Schema.Tables() {
		if _, err := tx.ExecContext(ctx, "CREATE TEMP TABLE "+m.definition(t)); err != nil {
			return err
		}
	}
	return try(tx)
}

var errStatement = errors.New("give one CREATE INDEX or CREATE VIEW with a name; " +
	"no index can be UNIQUE, since a mirror must take every row")

func (m *Mirror) try(ctx context.Context, tx *sql.Tx, text string) error {
	s := parseStatement(text)
	if s.sort == "" {
		return errStatement
	}
	if _, err := tx.ExecContext(ctx, s.trial()); err != nil {
		return m.Explain(err, text)
	}
	if !s.isView() {
		return nil
	}

	// SQLite looks for the tables and columns of a view only when that is read.
	if _, err := tx.ExecContext(ctx, "SELECT * FROM "+quote(s.name)+" LIMIT 0"); err != nil {
		return m.Explain(err, text)
	}
	return nil
}

var errTableGone = errors.New("a table of the mirror is gone")

// checkNames refuses a database in which something else has a name that the mirror needs, and would one day drop.
func (m *Mirror) checkNames(ctx context.Context, tx *sql.Tx, at *position) error {
	taken, err := namesIn(ctx, tx, m.dialect.Names)
	if err != nil {
		return err
	}
	for name := range at.Tables {
		if !taken[name] {
			return fmt.Errorf("%w: %s", errTableGone, quote(name))
		}
		delete(taken, name)
		delete(taken, keyIndexOf(name))
	}
	for _, text := range at.Statements {
		delete(taken, parseStatement(text).name)
	}

	var wanted []string
	for _, t := range m.program.Schema.Tables() {
		wanted = append(wanted, t.Name)
	}
	for _, text := range m.program.Statements {
		wanted = append(wanted, parseStatement(text).name)
	}
	wanted = slices.DeleteFunc(wanted, func(name string) bool { return !taken[name] })
	if len(wanted) == 0 {
		return nil
	}
	return &backend.ConfigError{
		Key:     "the database of the mirror",
		Problem: fmt.Sprintf("already has %q, which the mirror has not made", wanted),
		Remedy:  "give the mirror a schema of its own, with search_path in the connection's settings",
	}
}

func namesIn(ctx context.Context, tx *sql.Tx, text string) (map[string]bool, error) {
	found, err := tx.QueryContext(ctx, text)
	if err != nil {
		return nil, err
	}
	defer found.Close()

	names := map[string]bool{}
	for found.Next() {
		var name string
		if err := found.Scan(&name); err != nil {
			return nil, err
		}
		names[name] = true
	}
	return names, found.Err()
}

// Explain adds the tables and columns that a failed statement may have meant, or says that it must not write. It
// returns any other error as it is, and nil too.
func (m *Mirror) Explain(err error, text string) error {
	fault := m.engine.Judge(err)
	if fault == Forbidden {
		return fmt.Errorf("a query can only read, with SELECT; the state changes by commands: %w", err)
	}
	if fault != Altered && fault != Misspelled {
		return err
	}

	var known []string
	for _, t := range m.program.Schema.Tables() {
		line := quote(t.Name)
		if Mentions(text, t.Name) {
			line += " (" + strings.Join(namesOf(t.Columns), ", ") + ")"
		}
		known = append(known, line)
	}
	hint := "; the tables are " + strings.Join(known, ", ")
	if strings.Contains(err.Error(), "syntax error") { // both engines say so
		hint += "; a name that is a word of SQL needs these quotes"
	}
	return fmt.Errorf("%w%s", err, hint)
}

// Mentions reports whether some SQL may have the name of a table or a column.
func Mentions(text, name string) bool { return strings.Contains(strings.ToLower(text), name) }
