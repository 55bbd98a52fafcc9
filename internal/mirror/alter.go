package mirror

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/sheaf-go/sheaf/internal/mirror/mapping"
	"github.com/sheaf-go/sheaf/vnode"
)

// This file gives the database the tables, indexes and views of the program. A table that stays is altered in place,
// so it keeps the rights that were granted on it.

// alter makes the tables those of the program. It reports whether their rows are still right.
func (s *step) alter(ctx context.Context) (keepsRows bool, _ error) {
	at := s.at
	if at.Release == s.release {
		return true, nil
	}
	if err := s.keepReadersOut(ctx); err != nil {
		return false, err
	}
	if err := s.checkNames(ctx, s.tx, at); err != nil {
		return false, err
	}

	old := at.Tables
	at.Tables = map[string]layout{}
	var changes []string
	for _, t := range s.program.Schema.Tables() {
		changes = append(changes, s.alterTable(t, old)...)
	}
	for name := range old {
		if _, stays := at.Tables[name]; !stays {
			changes = append(changes, "DROP TABLE "+quote(name))
		}
	}

	hasSameTables := maps.EqualFunc(old, at.Tables, func(a, b layout) bool { return a.Salt == b.Salt })
	drops := s.dropStatements(hasSameTables, losesColumns(old, at.Tables))
	if err := execAll(ctx, s.tx, append(drops, changes...)); err != nil {
		return false, err
	}
	keepsRows = hasSameTables && at.Version == s.program.Version
	at.Release = s.release
	at.Version = s.program.Version

	if at.Cut > 0 { // the new tables and indexes may take those rows whole
		return false, s.empty(ctx, at.Vnodes)
	}
	return keepsRows, nil
}

func (s *step) keepReadersOut(ctx context.Context) error {
	if s.dialect.Shared == nil {
		return nil
	}
	_, err := s.tx.ExecContext(ctx, s.dialect.Shared.Alter)
	return err
}

// alterTable enters a table in the position, and returns the statements that make or change it.
func (s *step) alterTable(t *mapping.Table, old map[string]layout) (changes []string) {
	was, exists := old[t.Name]
	now := layout{Number: was.Number, Salt: s.at.Steps + 1, Seed: t.Seed + format, Columns: map[string]mapping.Type{}}
	for _, c := range t.Columns {
		now.Columns[c.Name] = c.Type
	}
	if exists && was.Seed == now.Seed {
		s.at.Tables[t.Name] = was
		return nil
	}

	if exists && !hasSameKey(was, now) {
		changes = append(changes, "DROP TABLE "+quote(t.Name))
		exists = false
	}
	if !exists {
		s.at.Numbered++
		now.Number = s.at.Numbered
		s.at.Tables[t.Name] = now
		changes = append(changes, "CREATE TABLE "+s.definition(t))
		if !s.at.IsBare {
			changes = append(changes, createKeyIndex(t))
		}
		return changes
	}

	s.at.Tables[t.Name] = now
	for _, name := range slices.Sorted(maps.Keys(was.Columns)) {
		if !hasColumn(now, name, was.Columns[name]) {
			changes = append(changes, "ALTER TABLE "+quote(t.Name)+" DROP COLUMN "+quote(name))
		}
	}
	for _, c := range t.Columns {
		if !hasColumn(was, c.Name, c.Type) {
			changes = append(changes, "ALTER TABLE "+quote(t.Name)+" ADD COLUMN "+s.declaration(c))
		}
	}
	return changes
}

func hasColumn(table layout, name string, of mapping.Type) bool {
	typ, has := table.Columns[name]
	return has && typ == of
}

func hasSameKey(a, b layout) bool {
	x, hasX := a.Columns["_row"]
	y, hasY := b.Columns["_row"]
	return hasX == hasY && x == y
}

func losesColumns(old, now map[string]layout) bool {
	for table, was := range old {
		for name, typ := range was.Columns {
			if !hasColumn(now[table], name, typ) || now[table].Number != was.Number {
				return true
			}
		}
	}
	return false
}

// dropStatements takes those from the position that are no longer listed, or are in the way, and returns their drops.
func (s *step) dropStatements(hasSameTables, losesColumns bool) (drops []string) {
	isUnlisted := func(text string) bool { return !slices.Contains(s.program.Statements, text) }

	// A view has the columns that its tables had, and may build on another. SQLite drops no column of an index.
	isUnlistedView := func(text string) bool { return isUnlisted(text) && parseStatement(text).isView() }
	dropsViews := !hasSameTables || slices.ContainsFunc(s.at.Statements, isUnlistedView)
	goes := func(text string) bool {
		return isUnlisted(text) || losesColumns || dropsViews && parseStatement(text).isView()
	}
	for _, text := range slices.Backward(s.at.Statements) {
		if goes(text) {
			drops = append(drops, parseStatement(text).drop())
		}
	}
	s.at.Statements = slices.DeleteFunc(s.at.Statements, goes)
	return drops
}

func createKeyIndex(t *mapping.Table) string {
	return fmt.Sprintf("CREATE UNIQUE INDEX %s ON %s (%s)", keyIndexOf(t.Name), quote(t.Name), keyOf(t))
}

// indexKeys ends the time in which the tables are bare.
func (s *step) indexKeys(ctx context.Context) error {
	if !s.at.IsBare {
		return nil
	}
	var creates []string
	for _, t := range s.program.Schema.Tables() {
		creates = append(creates, createKeyIndex(t))
	}
	s.at.IsBare = false
	return execAll(ctx, s.tx, creates)
}

// errIndex marks the refusal of a row by an index that is being made.
type errIndex struct{ error }

func (e errIndex) Unwrap() error { return e.error }

// runStatements makes the indexes and views that the database lacks.
func (s *step) runStatements(ctx context.Context) error {
	for _, text := range s.program.Statements {
		if slices.Contains(s.at.Statements, text) {
			continue
		}
		if err := execAll(ctx, s.tx, []string{text}); err != nil {
			return errIndex{err}
		}
		s.at.Statements = append(s.at.Statements, text)
	}
	return nil
}

// empty deletes all rows, for a store with some number of vnodes.
func (s *step) empty(ctx context.Context, vnodes int) error {
	if err := s.keepReadersOut(ctx); err != nil {
		return err
	}
	var deletions []string
	for _, name := range slices.AppendSeq([]string{"_sheaf_keys", "_sheaf_cut"}, maps.Keys(s.at.Tables)) {
		deletions = append(deletions, s.dialect.Empty+" "+quote(name))
	}
	s.seen.forgetAll()
	s.at.Vnodes = vnodes
	s.at.Epochs = make([]vnode.Epoch, vnodes)
	s.at.Filled = newBits(vnodes)
	s.at.Landing = nil
	s.at.Cut = 0
	return execAll(ctx, s.tx, deletions)
}
