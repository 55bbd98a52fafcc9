package sqlsink_test

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"fmt"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"modernc.org/sqlite"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/merger/sqlsink"
)

// careless is SQLite with a driver that leaves the transaction open after a failed COMMIT, as some releases do.
type careless struct{ file string }

type (
	carelessConn struct{ driver.Conn }
	carelessTx   struct{ driver.ExecerContext }
)

func (careless) Driver() driver.Driver { return &sqlite.Driver{} }

func (c careless) Connect(context.Context) (driver.Conn, error) {
	conn, err := c.Driver().Open(c.file)
	return carelessConn{conn}, err
}

func (c carelessConn) Begin() (driver.Tx, error) {
	tx := carelessTx{c.Conn.(driver.ExecerContext)}
	return tx, tx.run("BEGIN")
}

func (t carelessTx) Commit() error   { return t.run("COMMIT") }
func (t carelessTx) Rollback() error { return t.run("ROLLBACK") }

func (t carelessTx) run(statement string) error {
	_, err := t.ExecContext(context.Background(), statement, nil)
	return err
}

func execute(t *testing.T, db *sql.DB, statements ...string) {
	t.Helper()
	for _, s := range statements {
		if _, err := db.ExecContext(t.Context(), s); err != nil {
			t.Fatal(err)
		}
	}
}

// emitRest passes on the messages that the sink lacks once, as Sheaf does, and returns how many it had before.
func emitRest(t *testing.T, sink *sqlsink.Sink[int], all []sheaf.Message[int]) (had int, _ error) {
	t.Helper()
	at, err := sink.Resume(t.Context(), "numbers")
	if err != nil {
		t.Fatal(err)
	}
	had = 1 + slices.IndexFunc(all, func(m sheaf.Message[int]) bool { return m.Position == at })
	if had == len(all) {
		return had, nil
	}
	return had, sink.Emit(t.Context(), sheaf.Messages[int]{Output: "numbers", After: at, All: all[had:]})
}

func upTo(n int) (all []int) {
	for i := range n {
		all = append(all, i)
	}
	return all
}

func TestFailedCommitLosesNothingAndBlamesNoMessage(t *testing.T) {
	file := filepath.Join(t.TempDir(), "db")
	db, reports := sql.OpenDB(careless{file}), sql.OpenDB(careless{file})
	defer db.Close()
	defer reports.Close()
	execute(t, db, "CREATE TABLE taken (id INTEGER PRIMARY KEY, n INT)")
	all, sink := messages(9), sqlsink.New(db, insert)
	if _, err := sink.Resume(t.Context(), "numbers"); err != nil {
		t.Fatal(err)
	}

	// A reader holds its lock, so each COMMIT fails.
	report, err := reports.BeginTx(t.Context(), nil)
	if err == nil {
		err = report.QueryRowContext(t.Context(), "SELECT count(*) FROM taken").Scan(new(int))
	}
	if err != nil {
		t.Fatal(err)
	}
	for range 3 {
		if had, err := emitRest(t, sink, all); had != 0 || !strings.HasPrefix(fmt.Sprint(err), "store messages ") {
			t.Fatalf("got %d stored messages and %v, want none, and an error that names all", had, err)
		}
	}
	if err := report.Rollback(); err != nil {
		t.Fatal(err)
	}
	if _, err := emitRest(t, sink, all); err != nil {
		t.Fatal(err)
	}
	wantTaken(t, reports, upTo(9)...)
}

// insertAtOnce stores messages with one statement, which has 700 parameters for each.
// SQLite allows 32,766, and the servers 65,535.
func insertAtOnce(numbered bool) func(context.Context, *sql.Tx, sheaf.Messages[int]) error {
	return func(ctx context.Context, tx *sql.Tx, m sheaf.Messages[int]) error {
		var rows []string
		var values []any
		for _, x := range m.All {
			marks := slices.Repeat([]string{"?"}, 700)
			for i := range marks {
				values = append(values, x.Value)
				if numbered {
					marks[i] = fmt.Sprintf("$%d::int", len(values))
				}
			}
			rows = append(rows, "(COALESCE("+strings.Join(marks, ",")+"))")
		}
		_, err := tx.ExecContext(ctx, "INSERT INTO taken (n) VALUES "+strings.Join(rows, ","), values...)
		return err
	}
}

func TestMessagesThatAreTooManyForAStatementAreSplit(t *testing.T) {
	onEachSound(t, func(t *testing.T, db *sql.DB) {
		all, sink := messages(100), sqlsink.New(db, insertAtOnce(path.Base(t.Name()) == "PostgreSQL"))
		for range 2 {
			if _, err := emitRest(t, sink, all); !strings.HasPrefix(fmt.Sprint(err), "store messages ") {
				t.Fatalf("got %v, want an error that names all messages", err)
			}
		}
		if _, err := emitRest(t, sink, all); err != nil {
			t.Fatal(err)
		}
		wantTaken(t, db, upTo(100)...)
	})
}

func TestMessagesThatFailAtTheCommitAreNamed(t *testing.T) {
	onEachSound(t, func(t *testing.T, db *sql.DB) {
		if path.Base(t.Name()) == "MariaDB" {
			t.Skip("it defers no constraint")
		}
		const bad = 13
		execute(t, db, "DROP TABLE IF EXISTS children", "DROP TABLE IF EXISTS parents",
			"CREATE TABLE parents (id INT PRIMARY KEY)",
			"CREATE TABLE children (parent INT REFERENCES parents DEFERRABLE INITIALLY DEFERRED)")
		all, sink := messages(20), sqlsink.New(db, func(ctx context.Context, tx *sql.Tx, m sheaf.Messages[int]) error {
			if slices.ContainsFunc(m.All, func(x sheaf.Message[int]) bool { return x.Value == bad }) {
				if _, err := tx.ExecContext(ctx, "INSERT INTO children VALUES (1)"); err != nil {
					return err
				}
			}
			return insert(ctx, tx, m)
		})
		_, _ = emitRest(t, sink, all) // the sink looks for the message at the second failure
		for range 2 {
			_, err := emitRest(t, sink, all)
			if want := fmt.Sprintf("store message %v:", all[bad].Position); !strings.HasPrefix(fmt.Sprint(err), want) {
				t.Errorf("got %v, want %s", err, want)
			}
			wantTaken(t, db, upTo(bad)...)
		}
	})
}
