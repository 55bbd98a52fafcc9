package postgres_test

import (
	"database/sql"
	"fmt"
	"os"
	"strings"
	"sync"
	"testing"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/stdlib"

	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/internal/testkit/querytest"
	"github.com/sheaf-go/sheaf/query"
)

// newSchema returns a pool whose current schema is new and empty.
func newSchema(t *testing.T) *sql.DB {
	t.Helper()
	url := os.Getenv("SHEAF_TEST_POSTGRES")
	if url == "" {
		t.Skip("no PostgreSQL: .ci/servers starts one")
	}
	config, err := pgx.ParseConfig(url)
	querytest.Check(t, err)
	schema := "mirror_" + strings.ReplaceAll(uuid.NewString(), "-", "")
	config.RuntimeParams["search_path"] = schema
	config.RuntimeParams["default_transaction_isolation"] = "serializable" // the mirror must not rely on the usual one

	db := stdlib.OpenDB(*config)
	exec(t, db, "CREATE SCHEMA "+schema)
	t.Cleanup(func() {
		_, err := db.Exec("DROP SCHEMA " + schema + " CASCADE") //nolint:noctx // that of the test has ended
		querytest.Check(t, err)
		querytest.Check(t, db.Close())
	})
	return db
}

func exec(t *testing.T, db *sql.DB, text string) {
	t.Helper()
	_, err := db.ExecContext(t.Context(), text)
	querytest.Check(t, err)
}

func TestEngineConforms(t *testing.T) {
	t.Parallel()
	querytest.Run(t, func(t *testing.T) query.Engine {
		t.Helper()
		return query.Postgres(newSchema(t), "Order")
	})
}

func TestTablesOfTheTeamAreLeftAlone(t *testing.T) {
	t.Parallel()
	db := newSchema(t)
	s := querytest.Open(t, t.TempDir())
	exec(t, db, `CREATE TABLE "order" AS SELECT 7 AS mine`)
	_, err := query.Open(t.Context(), s.In, query.Postgres(db, "Order"))
	querytest.Refused(t, err, `already has ["order"]`)

	exec(t, db, `ALTER TABLE "order" RENAME TO prices`)
	_, err = query.Open(t.Context(), s.In, query.Postgres(db, "Order"), `CREATE VIEW IF NOT EXISTS prices AS SELECT 1`)
	querytest.Refused(t, err, `already has ["prices"]`)

	s = s.Mirror(query.Postgres(db, "Order"))
	s.Put("1", querytest.Order{Cents: 7})
	s.Expect(`SELECT _id FROM "order" JOIN prices ON mine = Cents`, "1")
}

func TestMirrorThatSomebodyHasChangedIsBuiltAgain(t *testing.T) {
	t.Parallel()
	db := newSchema(t)
	s := querytest.Open(t, t.TempDir()).Mirror(query.Postgres(db, "Order"), `CREATE INDEX by_cents ON "order" (Cents)`)
	s.Put("first", querytest.Order{Cents: 1})
	s.Expect(`SELECT sum(Cents) FROM "order"`, "1")
	for i, text := range []string{
		`DROP TABLE "order"`, `ALTER TABLE "order" DROP Cents`, `DROP TABLE _sheaf_keys`,
		`DROP TABLE "order", order_lines, order_notes, _sheaf, _sheaf_keys, _sheaf_cut, _sheaf_notes`,
	} {
		exec(t, db, text)
		s.Put(fmt.Sprint(i), querytest.Order{Cents: 1})
		s.Expect(`SELECT sum(Cents) FROM "order"`, fmt.Sprint(i+2))
	}
}

func TestLongNameIsCutAndNamed(t *testing.T) {
	t.Parallel()
	s := querytest.Open(t, t.TempDir())
	s = s.Mirror(query.Postgres(newSchema(t), "Order"), `CREATE INDEX by_customer ON "order" (Customer)`)
	s.Put("long", querytest.Order{Customer: querytest.Noise(5000), Cents: 3})
	s.Expect(`SELECT _id, length(Customer), Cents FROM "order" JOIN _sheaf_cut ON id = _id`, "long|500|3")
}

func TestTwoWritersTakeTurns(t *testing.T) {
	t.Parallel()
	engine := query.Postgres(newSchema(t), "Order")
	s := querytest.Open(t, t.TempDir())
	var clients sync.WaitGroup
	defer clients.Wait()
	for n, db := range []*query.DB{s.Mirror(engine).DB, s.Mirror(engine).DB} {
		clients.Go(func() {
			for i := range 20 {
				id := fmt.Sprint(n, "-", i)
				put := querytest.Put{Order: querytest.Order{Cents: 1}}
				if err := entity.Tell(t.Context(), s.In, id, put); err != nil {
					t.Error(err)
				}
				found, err := query.Select[int](t.Context(), db, `SELECT Cents FROM "order" WHERE _id = $1`, id)
				if len(found) != 1 {
					t.Errorf("order %s: got %v and the error %v", id, found, err)
				}
			}
		})
	}
}

func TestViewOutlastsAnIndex(t *testing.T) {
	t.Parallel()
	const view = `CREATE VIEW prices AS SELECT Cents FROM "order"`
	db := newSchema(t)
	s := querytest.Open(t, t.TempDir()).Mirror(query.Postgres(db, "Order"), `CREATE INDEX a ON "order" (Cents)`, view)
	s.Put("1", querytest.Order{Cents: 7})
	s.Expect(`SELECT * FROM prices`, "7")
	querytest.Check(t, s.DB.Close())

	exec(t, db, `CREATE VIEW ours AS SELECT * FROM prices`)
	s.Mirror(query.Postgres(db, "Order"), view).Expect(`SELECT * FROM ours`, "7")
}

func TestIndexOutlastsTheTimeOutOfTheRole(t *testing.T) {
	t.Parallel()
	db := newSchema(t)
	db.SetMaxOpenConns(1)
	exec(t, db, `CREATE FUNCTION slow(bigint) RETURNS bigint IMMUTABLE LANGUAGE sql AS 'SELECT $1 FROM pg_sleep(1.5)'`)
	exec(t, db, `SET statement_timeout = '1s'`)
	s := querytest.Open(t, t.TempDir())
	s.Put("1", querytest.Order{Cents: 7})
	s.Mirror(query.Postgres(db, "Order"), `CREATE INDEX a ON "order" (slow(Cents))`).Expect(`SELECT 7`, "7")
	exec(t, db, `RESET statement_timeout`)
}
