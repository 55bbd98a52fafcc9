package sqlsink_test

import (
	"context"
	"database/sql"
	"path/filepath"
	"testing"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/internal/testkit/releasetest"
	"github.com/sheaf-go/sheaf/merger/sqlsink"
)

// TestReleasedPositionsContinue opens the store and the SQLite database that each release left at a crash. The table
// sheaf_positions has the position of the sink.
func TestReleasedPositionsContinue(t *testing.T) {
	t.Parallel()
	releasetest.Script{
		Name:     "sqlsink",
		Write:    func(t *testing.T, dir string) { releasedDatabase(t, dir, 0).Write(t, dir) },
		Continue: func(t *testing.T, dir, _ string) { releasedDatabase(t, dir, releasetest.Appended).Continue(t, dir) },
	}.Run(t)
}

// releasedDatabase returns a sink to a database in dir, and a producer whose input has the numbers up to last.
func releasedDatabase(t *testing.T, dir string, last int) releasetest.Connector {
	db, err := sql.Open("sqlite", "file:"+filepath.Join(dir, "db.sqlite")+"?_pragma=busy_timeout(60000)&_pragma=page_size(512)")
	releasetest.Must(t, err)
	t.Cleanup(func() { db.Close() })
	_, err = db.ExecContext(t.Context(), "CREATE TABLE IF NOT EXISTS taken (id INTEGER PRIMARY KEY, n INT)")
	releasetest.Must(t, err)
	var (
		instance *releasetest.Instance
		producer *sheaf.Resumable[int]
	)
	return releasetest.Connector{
		Append: func(n int) {
			last = n
			select {
			case <-instance.Done(): // the number waits in the input
			default:
				releasetest.Must(t, producer.Send(t.Context(), uint64(n), n))
			}
		},
		Attach: func(in *releasetest.Instance) {
			instance = in
			producer, err = in.Resumable(t.Context(), "numbers")
			releasetest.Must(t, err)
			for n := 1; n <= last; n++ {
				releasetest.Must(t, producer.Send(t.Context(), uint64(n), n))
			}
		},
		Sink: func() sheaf.Sink[int] {
			return sqlsink.New(db, func(ctx context.Context, tx *sql.Tx, m sheaf.Messages[int]) error {
				for _, x := range m.All {
					if _, err := tx.ExecContext(ctx, "INSERT INTO taken (n) VALUES (?)", x.Value); err != nil {
						return err
					}
				}
				return nil
			})
		},
		Taken: func() []int { return taken(t, db) },
	}
}
