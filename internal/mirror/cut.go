package mirror

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/sheaf-go/sheaf/internal/mirror/mapping"
)

// This file keeps one user's value from stopping the mirror. A database may refuse a row: PostgreSQL takes no name of
// 5 KB into an index, and the expression of an index may divide by zero. The step is then repeated with savepoints.
// It writes as much of the row as the database takes, and names the row in _sheaf_cut until that changes.

// cutLength is the most bytes of a value in a row that was refused.
const cutLength = 500

// CutError is the warning about the number of rows in _sheaf_cut.
type CutError int

func (n CutError) Error() string {
	const text = "rows that the database has refused as they are: %d; queries see them with texts cut to %d bytes, " +
		"or with less: SELECT * FROM _sheaf_cut names them; change their values, or the index that refuses them"
	return fmt.Sprintf(text, int(n), cutLength)
}

// cutName is the key of _sheaf_cut.
type cutName struct{ table, id, row string }

func cutNameOf(t *mapping.Table, row []any) cutName {
	name := cutName{table: t.Name, id: fmt.Sprint(row[0])}
	if isCollection(t) {
		name.row = fmt.Sprint(row[rowColumn])
	}
	return name
}

func (s *step) readCut(ctx context.Context) error {
	s.cut = map[cutName]bool{}
	if s.at.Cut == 0 {
		return nil
	}
	found, err := s.tx.QueryContext(ctx, "SELECT name, id, row_key FROM _sheaf_cut")
	if err != nil {
		return err
	}
	defer found.Close()

	for found.Next() {
		var name cutName
		if err := found.Scan(&name.table, &name.id, &name.row); err != nil {
			return err
		}
		s.cut[name] = true
	}
	return found.Err()
}

// forgetCut comes before a row is written or deleted.
func (s *step) forgetCut(ctx context.Context, t *mapping.Table, row []any) error {
	if len(s.cut) == 0 {
		return nil
	}
	name := cutNameOf(t, row)
	if !s.cut[name] {
		return nil
	}
	delete(s.cut, name)
	text := "DELETE FROM _sheaf_cut WHERE (name, id, row_key) = (" + s.parameters(1, 3) + ")"
	_, err := s.tx.ExecContext(ctx, text, name.table, name.id, name.row)
	return err
}

// writeCarefully halves a batch until it has found the rows that the database refuses.
func (s *step) writeCarefully(ctx context.Context, t target, args []any) error {
	refusal, err := s.attempt(ctx, t, args)
	if refusal == nil {
		return err
	}
	if len(args) == t.width() {
		return s.writeCut(ctx, t, args, refusal)
	}
	half := len(args) / 2
	if err := s.writeCarefully(ctx, t, args[:half]); err != nil {
		return err
	}
	return s.writeCarefully(ctx, t, args[half:])
}

// attempt is write, but a refusal leaves the transaction usable.
func (s *step) attempt(ctx context.Context, t target, args []any) (refusal, _ error) {
	if _, err := s.tx.ExecContext(ctx, "SAVEPOINT attempt"); err != nil {
		return nil, err
	}
	ends := []string{"RELEASE SAVEPOINT attempt"}
	if refusal = s.write(ctx, t, args); refusal != nil {
		if s.engine.Judge(refusal) != Refused {
			return nil, refusal
		}
		ends = slices.Insert(ends, 0, "ROLLBACK TO SAVEPOINT attempt")
	}
	if err := execAll(ctx, s.tx, ends); err != nil {
		return nil, err
	}
	return refusal, nil
}

// writeCut writes a refused row with short values; or else with its key alone; or else not at all.
func (s *step) writeCut(ctx context.Context, t target, row []any, why error) error {
	name := cutNameOf(t.table, row)
	s.cut[name] = true
	reason := prefix(strings.ToValidUTF8(why.Error(), "?"), cutLength)
	insert := "INSERT INTO _sheaf_cut (name, id, row_key, why) VALUES (" + s.parameters(1, 4) + ")"
	if _, err := s.tx.ExecContext(ctx, insert, name.table, name.id, name.row, reason); err != nil {
		return err
	}

	fixed := t.table.Fixed
	for i := fixed; i < len(row); i++ {
		row[i] = cutValue(row[i], t.table.Columns[i].Type)
	}
	if refusal, err := s.attempt(ctx, t, row); refusal == nil {
		return err
	}
	clear(row[fixed:])
	if refusal, err := s.attempt(ctx, t, row); refusal == nil {
		return err
	}
	return s.write(ctx, target{t.table, deletes}, withoutTenant(row[:fixed]))
}

// cutValue returns NULL for a long value of which a part would mean nothing.
func cutValue(value any, of mapping.Type) any {
	switch v := value.(type) {
	case string:
		if of == mapping.Text {
			return prefix(v, cutLength)
		}
		if len(v) > cutLength {
			return nil
		}
	case []byte:
		if len(v) > cutLength {
			return nil
		}
	}
	return value
}

// prefix returns at most n bytes of a text, and splits no character.
func prefix(text string, n int) string {
	if len(text) <= n {
		return text
	}
	for least := n - utf8.UTFMax + 1; n > least && !utf8.RuneStart(text[n]); {
		n--
	}
	return text[:n]
}
