package sqlsink_test

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"errors"
	"path/filepath"
	"sync/atomic"
	"testing"

	"modernc.org/sqlite"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/internal/testkit/connecttest"
	"github.com/sheaf-go/sheaf/merger/sqlsink"
)

// stoppable connects to SQLite unless it is away.
type stoppable struct {
	url  string
	away atomic.Bool
}

func (*stoppable) Driver() driver.Driver { return &sqlite.Driver{} }

func (s *stoppable) Connect(context.Context) (driver.Conn, error) {
	if s.away.Load() {
		return nil, errors.New("connection refused")
	}
	return s.Driver().Open(s.url)
}

func insertNumbers(ctx context.Context, tx *sql.Tx, m sheaf.Messages[connecttest.Number]) error {
	if m.All[0].Position.Epoch != m.Last().Epoch {
		return errors.New("write has got several epochs in one call")
	}
	for _, x := range m.All {
		if _, err := tx.ExecContext(ctx, "INSERT INTO taken (n) VALUES (?)", x.Value); err != nil {
			return err
		}
	}
	return nil
}

func TestSinkConforms(t *testing.T) {
	connecttest.Sinks(t, func(t *testing.T, run func(*testing.T, connecttest.Target)) {
		server := &stoppable{url: "file:" + filepath.Join(t.TempDir(), "db") + "?_pragma=busy_timeout(60000)"}
		db := sql.OpenDB(server)
		db.SetMaxIdleConns(0)
		t.Cleanup(func() { db.Close() })
		change := func(statement string) {
			if _, err := db.Exec(statement); err != nil {
				t.Fatal(err)
			}
		}
		change("CREATE TABLE taken (id INTEGER PRIMARY KEY, n INT CHECK (n > 0))")
		run(t, connecttest.Target{
			Sink:   func() sheaf.Sink[connecttest.Number] { return sqlsink.New(db, insertNumbers) },
			Read:   func() []int { return taken(t, db) },
			Away:   func() func() { server.away.Store(true); return func() { server.away.Store(false) } },
			Forget: func() { change("DELETE FROM sheaf_positions") },
		})
	})
}
