package peers_test

import (
	"database/sql"
	"path/filepath"
	"sync"
	"testing"

	"github.com/sheaf-go/sheaf/bench/peers/internal/csqlite"
)

const (
	// Each commit is synced. As with Sheaf's journal, only one process may use the files.
	tuneSQLite = `PRAGMA locking_mode = exclusive;
		PRAGMA journal_mode = wal;
		PRAGMA synchronous = full;
		PRAGMA temp_store = memory;`
	setUpCounts  = tuneSQLite + "CREATE TABLE counts (key INTEGER PRIMARY KEY, count INTEGER)"
	addOne       = "INSERT INTO counts VALUES (?, 1) ON CONFLICT DO UPDATE SET count = count + 1"
	addReturning = addOne + " RETURNING count"
	readCount    = "SELECT count FROM counts WHERE key = ?"

	// SQLite reuses its log after 1,000 pages. Until then the file grows, and a sync costs more.
	commitsToFillLog = 1100
)

// transaction adds one to each key durably, and replaces the key by its count.
type transaction func(keys []int64) error

// sqliteVariant is one way to use SQLite.
type sqliteVariant struct {
	name string
	add  transaction
}

func openSQLiteVariants(b *testing.B) []sqliteVariant {
	variants := []sqliteVariant{
		{"go", openGoCounts(b)},
		{"c-returning", openCCounts(b, b.TempDir(), addReturning, "")},
		{"c-select", openCCounts(b, b.TempDir(), addOne, readCount)},
	}
	for _, v := range variants {
		for range commitsToFillLog {
			if err := v.add([]int64{0}); err != nil {
				b.Fatal(err)
			}
		}
	}
	return variants
}

func openCCounts(b *testing.B, dir, add, read string) transaction {
	counts, err := csqlite.Open(filepath.Join(dir, "sqlite"), setUpCounts, add, read)
	if err != nil {
		b.Fatal(err)
	}
	b.Cleanup(func() { _ = counts.Close() })
	return counts.Add
}

func openGoCounts(b *testing.B) transaction {
	db, err := sql.Open("sqlite", filepath.Join(b.TempDir(), "sqlite"))
	if err != nil {
		b.Fatal(err)
	}
	b.Cleanup(func() { _ = db.Close() })
	// A sql.Tx would parse BEGIN and COMMIT each time, and start a goroutine for each query.
	conn, err := db.Conn(b.Context())
	if err != nil {
		b.Fatal(err)
	}
	b.Cleanup(func() { _ = conn.Close() })
	if _, err := conn.ExecContext(b.Context(), setUpCounts); err != nil {
		b.Fatal(err)
	}
	prepare := func(text string) *sql.Stmt {
		statement, err := conn.PrepareContext(b.Context(), text)
		if err != nil {
			b.Fatal(err)
		}
		return statement
	}
	begin, add, commit := prepare("BEGIN"), prepare(addReturning), prepare("COMMIT")
	return func(keys []int64) error {
		if _, err := begin.Exec(); err != nil {
			return err
		}
		for i, key := range keys {
			if err := add.QueryRow(key).Scan(&keys[i]); err != nil {
				return err
			}
		}
		_, err := commit.Exec()
		return err
	}
}

type question struct {
	key    int64
	answer chan answer // has room for one
}

type answer struct {
	count int64
	err   error
}

// forCallers returns the function with which callers ask. A lone caller runs its own
// transactions. Several callers share one transaction for all questions that wait.
func (add transaction) forCallers(b *testing.B, callers int) func(uint64) (int64, error) {
	if callers == 1 {
		return func(key uint64) (int64, error) {
			keys := []int64{int64(key)}
			err := add(keys)
			return keys[0], err
		}
	}
	questions := make(chan question, callers) // never full: a caller has one question at a time
	var serving sync.WaitGroup
	serving.Go(func() { add.serve(questions) })
	b.Cleanup(func() {
		close(questions)
		serving.Wait()
	})
	return func(key uint64) (int64, error) {
		q := question{int64(key), make(chan answer, 1)}
		questions <- q
		a := <-q.answer
		return a.count, a.err
	}
}

// serve answers all questions that wait, after one transaction for them.
func (add transaction) serve(questions <-chan question) {
	var group []question
	var keys []int64
	for first := range questions {
		group = append(group[:0], first)
		for range len(questions) {
			group = append(group, <-questions)
		}
		keys = keys[:0]
		for _, q := range group {
			keys = append(keys, q.key)
		}
		err := add(keys)
		for i, q := range group {
			q.answer <- answer{keys[i], err}
		}
	}
}
