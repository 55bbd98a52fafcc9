// Package examples_test tests merger/sqlsink, since only this module has a database.
package sqlsink_test

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"testing"

	"github.com/go-sql-driver/mysql"
	"github.com/google/uuid"
	"github.com/jackc/pgx/v5/stdlib"
	"modernc.org/sqlite"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/merger/sqlsink"
)

// faulty connects to a database whose commits fail at random. The program cannot tell whether such a commit took effect.
type faulty struct {
	driver driver.Driver
	url    string
	sound  bool // no commit fails
}

func (f faulty) Driver() driver.Driver { return f.driver }

func (f faulty) Connect(context.Context) (driver.Conn, error) {
	c, err := f.driver.Open(f.url)
	if f.sound {
		return c, err
	}
	return faultyConn{c}, err
}

type faultyConn struct{ driver.Conn }

func (c faultyConn) Begin() (driver.Tx, error) {
	tx, err := c.Conn.Begin() //nolint:staticcheck // every driver has it
	return faultyTx{tx}, err
}

type faultyTx struct{ driver.Tx }

func (t faultyTx) Commit() error {
	switch rand.IntN(4) {
	case 0:
		return errors.Join(errors.New("the connection broke before the commit"), t.Rollback())
	case 1:
		return errors.Join(errors.New("the connection broke after the commit"), t.Tx.Commit())
	}
	return t.Tx.Commit()
}

// onEach runs a test on each database: on SQLite, and on the servers that the environment names.
func onEach(t *testing.T, test func(t *testing.T, db *sql.DB)) {
	t.Helper()
	onEachWith(t, false, test)
}

// onEachSound is onEach without commits that fail at random.
func onEachSound(t *testing.T, test func(t *testing.T, db *sql.DB)) {
	t.Helper()
	onEachWith(t, true, test)
}

func onEachWith(t *testing.T, sound bool, test func(t *testing.T, db *sql.DB)) {
	t.Helper()
	file := "file:" + filepath.Join(t.TempDir(), "db") + "?_pragma=busy_timeout(60000)&_pragma=foreign_keys(1)"
	for _, d := range []struct {
		name, id string // the type of a column that numbers its rows
		driver   driver.Driver
		url      string
	}{
		{"SQLite", "INTEGER PRIMARY KEY", &sqlite.Driver{}, file},
		{"PostgreSQL", "SERIAL", stdlib.GetDefaultDriver(), os.Getenv("SHEAF_TEST_POSTGRES")},
		{"MariaDB", "SERIAL", &mysql.MySQLDriver{}, os.Getenv("SHEAF_TEST_MARIADB")},
	} {
		t.Run(d.name, func(t *testing.T) {
			if d.url == "" {
				t.Skip("no server: .ci/servers starts one")
			}
			db := sql.OpenDB(faulty{d.driver, d.url, sound})
			t.Cleanup(func() { db.Close() })
			for _, change := range []string{"DROP TABLE IF EXISTS taken", "DROP TABLE IF EXISTS sheaf_positions", "CREATE TABLE taken (id " + d.id + ", n INT)"} {
				if _, err := db.ExecContext(t.Context(), change); err != nil {
					t.Fatal(err)
				}
			}
			test(t, db)
		})
	}
}

// take writes messages, and fails at random in the middle.
func take(ctx context.Context, tx *sql.Tx, m sheaf.Messages[int]) error {
	for _, x := range m.All {
		if rand.IntN(100) == 0 {
			return errors.New("the write failed")
		}
		if _, err := tx.ExecContext(ctx, fmt.Sprintf("INSERT INTO taken (n) VALUES (%d)", x.Value)); err != nil {
			return err
		}
	}
	return nil
}

func taken(t *testing.T, db *sql.DB) (all []int) {
	t.Helper()
	rows, err := db.QueryContext(t.Context(), "SELECT n FROM taken ORDER BY id")
	if err != nil {
		t.Fatal(err)
	}
	defer rows.Close()
	for rows.Next() {
		all = append(all, 0)
		if err := rows.Scan(&all[len(all)-1]); err != nil {
			t.Fatal(err)
		}
	}
	if err := rows.Err(); err != nil {
		t.Fatal(err)
	}
	return all
}

// messages returns n messages, whose values are their indexes.
func messages(n int) []sheaf.Message[int] {
	store, all := uuid.New(), make([]sheaf.Message[int], n)
	for i := range all {
		all[i] = sheaf.Message[int]{Position: sheaf.MessagePosition{Store: store, Epoch: sheaf.Epoch(1 + i/10), N: uint64(1 + i%10)}, Value: i}
	}
	return all
}

// TestWritersStoreEachMessageOnce lets several writers send the same messages at once, in batches of any size. After an error, a writer
// asks for the position, as Sheaf does, or goes on as if nothing had happened.
func TestWritersStoreEachMessageOnce(t *testing.T) { onEach(t, writersStoreEachMessageOnce) }

func writersStoreEachMessageOnce(t *testing.T, db *sql.DB) {
	all := messages(1000)
	sink := sqlsink.New(db, take)
	write := func() {
		var at sheaf.MessagePosition
		for next := -1; next < len(all); {
			if next < 0 {
				var err error
				if at, err = sink.Resume(t.Context(), "numbers"); err != nil {
					t.Errorf("resume: %v", err)
					return
				}
				next = 1 + slices.IndexFunc(all, func(m sheaf.Message[int]) bool { return m.Position == at })
				continue
			}
			batch := sheaf.Messages[int]{Output: "numbers", After: at, All: all[next:min(len(all), next+1+rand.IntN(20))]}
			at, next = batch.Last(), next+len(batch.All)
			if err := sink.Emit(t.Context(), batch); err != nil && (rand.IntN(4) > 0 || next == len(all)) {
				next = -1
			}
		}
	}
	var writers sync.WaitGroup
	for range 4 {
		writers.Go(write)
	}
	writers.Wait()
	if got := taken(t, db); len(got) != len(all) || !slices.IsSorted(got) || len(slices.Compact(got)) != len(all) {
		t.Errorf("got %d messages, want %d, each once and in order: %v", len(got), len(all), got)
	}
}

func TestMessagesThatDoNotFollowAreRefused(t *testing.T) {
	onEach(t, messagesThatDoNotFollowAreRefused)
}

func messagesThatDoNotFollowAreRefused(t *testing.T, db *sql.DB) {
	all, ctx := messages(3), t.Context()
	sink := sqlsink.New(db, func(context.Context, *sql.Tx, sheaf.Messages[int]) error { return nil })
	for _, name := range []string{"it's", "Its", `a\`} {
		for at := (sheaf.MessagePosition{}); at != all[0].Position; { // until a commit takes effect
			if _, err := sink.Resume(ctx, name); err != nil {
				t.Fatal(err)
			}
			_ = sink.Emit(ctx, sheaf.Messages[int]{Output: name, All: all[:1]})
			var err error
			if at, err = sink.Resume(ctx, name); err != nil {
				t.Fatal(err)
			}
		}
		for what, m := range map[string]sheaf.Messages[int]{
			"the first again": {Output: name, All: all[:1]},
			"with a gap":      {Output: name, After: all[1].Position, All: all[2:]},
			"of another name": {Output: name + "x", After: all[0].Position, All: all[1:]},
		} {
			err := sink.Emit(ctx, m)
			if stale, ok := errors.AsType[*sqlsink.StaleError](err); !ok || stale.After != m.After || stale.Output != m.Output {
				t.Errorf("%q, messages %s: got %v, want a StaleError", name, what, err)
			}
		}
	}
}
