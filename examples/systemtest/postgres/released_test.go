package postgres_test

import (
	"database/sql"
	"os"
	process "os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/internal/testkit/querytest"
	"github.com/sheaf-go/sheaf/internal/testkit/releasetest"
	"github.com/sheaf-go/sheaf/query"
)

const (
	dumpFile   = "mirror.sql"
	byCustomer = `CREATE INDEX by_customer ON "order" (Customer)`
	prices     = `CREATE VIEW prices AS SELECT _id, Cents FROM "order"`
)

// TestReleasedMirrorContinues opens the store of each release with a dump of its mirror, which lacks the last commands.
// A release may continue the mirror or build it again, but must take the tables for its own, and get the rows right.
func TestReleasedMirrorContinues(t *testing.T) {
	t.Parallel()
	newSchema(t) // without a server, this skips the test before it could record an empty archive
	releasetest.Script{Name: "mirror", Since: "v0.9.0", Write: writeMirror, Continue: continueMirror}.Run(t)
}

func writeMirror(t *testing.T, dir string) {
	db := newSchema(t)
	s := querytest.Open(t, filepath.Join(dir, "store")).Mirror(query.Postgres(db, "Order"), byCustomer, prices)
	for i, id := range []string{"stays", "changes", "goes"} {
		s.Put(id, querytest.Order{Customer: "ann", Cents: int64(i + 1)})
	}
	s.Expect(`SELECT sum(Cents) FROM prices`, "6")

	// The dump is that of a program that runs, and so of one that is killed.
	querytest.Check(t, os.WriteFile(filepath.Join(dir, dumpFile), []byte(dump(t, db)), 0o666))
	s.Put("changes", querytest.Order{Customer: "bob", Cents: 20})
	s.Put("comes", querytest.Order{Customer: "bob", Cents: 40})
	querytest.Check(t, entity.Tell(t.Context(), s.In, "goes", querytest.Delete{}))
}

// dump returns the statements that fill any empty schema with what the current one has.
func dump(t *testing.T, db *sql.DB) string {
	var schema string
	querytest.Check(t, db.QueryRowContext(t.Context(), "SELECT current_schema()").Scan(&schema))
	args := []string{"--inserts", "--no-owner", "--schema", schema, os.Getenv("SHEAF_TEST_POSTGRES")}
	text, err := process.CommandContext(t.Context(), "pg_dump", args...).Output()
	querytest.Check(t, err)
	forItsSession := regexp.MustCompile(`(?m)^(--|\\|SET |SELECT pg_catalog\.set_config|CREATE SCHEMA|$).*\n`)
	return strings.ReplaceAll(forItsSession.ReplaceAllString(string(text), ""), schema+".", "")
}

func continueMirror(t *testing.T, dir, _ string) {
	statements, err := os.ReadFile(filepath.Join(dir, dumpFile))
	querytest.Check(t, err)
	db := newSchema(t)
	exec(t, db, string(statements))
	var cents int
	querytest.Check(t, db.QueryRowContext(t.Context(), "SELECT sum(Cents) FROM prices").Scan(&cents))
	querytest.Equal(t, "the cents of the frozen mirror", cents, 6)

	s := querytest.Open(t, filepath.Join(dir, "store")).Mirror(query.Postgres(db, "Order"), byCustomer, prices)
	s.Expect(`SELECT _id, Customer, Cents FROM "order" ORDER BY Cents`, "stays|ann|1", "changes|bob|20", "comes|bob|40")
	s.Put("stays", querytest.Order{Customer: "ann", Cents: 2})
	s.Expect(`SELECT sum(Cents) FROM prices`, "62")
}
