package sqlite_test

import (
	"bytes"
	"database/sql"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sheaf-go/sheaf/actors/api"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/internal/mirror/embedded"
	"github.com/sheaf-go/sheaf/internal/testkit/querytest"
	"github.com/sheaf-go/sheaf/internal/testkit/slowtest"
	"github.com/sheaf-go/sheaf/query"
	"github.com/sheaf-go/sheaf/query/sqlite"
	"github.com/sheaf-go/sheaf/sheaftest"
)

func TestEngineConforms(t *testing.T) {
	t.Parallel()
	querytest.Run(t, func(t *testing.T) query.Engine {
		t.Helper()
		return sqlite.File(filepath.Join(t.TempDir(), "a shop & co#1.db"))
	})
}

func fill(s querytest.Shop, orders int) {
	for i := range orders {
		s.Put(fmt.Sprint(i), querytest.Order{Customer: strings.Repeat("ann ", 200), Cents: 1})
	}
}

func TestDamagedMirrorIsBuiltAgain(t *testing.T) {
	t.Parallel()
	for name, damage := range map[string]func(file []byte) []byte{
		"cut":     func(file []byte) []byte { return file[:len(file)/2] },
		"no head": func(file []byte) []byte { return append(make([]byte, 512), file[512:]...) },
		"no schema": func(file []byte) []byte {
			return bytes.ReplaceAll(file, []byte("CREATE TABLE"), []byte("CREATE TIBLE"))
		},
		"one letter": func(file []byte) []byte { return bytes.ReplaceAll(file, []byte("ann ann"), []byte("anm ann")) },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			dir := t.TempDir()
			s := querytest.Open(t, dir).Mirror(sqlite.Default())
			fill(s, 40)
			s.Expect(`SELECT count(*) FROM "order"`, "40")
			querytest.Check(t, s.DB.Close())

			path := filepath.Join(dir, "mirror", "0.db")
			file, err := os.ReadFile(path)
			querytest.Check(t, err)
			querytest.Check(t, os.WriteFile(path, damage(file), 0o600))

			s = s.Mirror(sqlite.Default())
			found, err := query.Select[int](t.Context(), s.DB, `SELECT count(*) FROM "order" WHERE Customer LIKE 'ann %'`)
			querytest.Check(t, err)
			querytest.Equal(t, "the orders", found, []int{40})
		})
	}
}

func TestMirrorThatIsDeletedInUseIsBuiltAgain(t *testing.T) {
	t.Parallel()
	if runtime.GOOS == "windows" {
		t.Skip("an open file cannot be deleted")
	}
	for _, name := range []string{"0.db", "0.db-wal", ""} {
		dir := t.TempDir()
		s := querytest.Open(t, dir).Mirror(sqlite.Default())
		fill(s, 1)
		querytest.Check(t, s.In.Erase(t.Context())) // it waits for the mirror, and opens no reader
		querytest.Check(t, os.RemoveAll(filepath.Join(dir, "mirror", name)))

		fill(s, 2)
		s.Expect(`SELECT count(*) FROM "order"`, "2")
	}
}

func TestFileThatIsNoMirrorIsLeftAlone(t *testing.T) {
	t.Parallel()
	s := querytest.Open(t, t.TempDir())
	for _, content := range []string{"id,name\n", "SQLite format 3\x00" + strings.Repeat("\x00", 100)} {
		dir := t.TempDir()
		path := filepath.Join(dir, "mine.db")
		querytest.Check(t, os.WriteFile(path, []byte(content), 0o600))

		_, err := query.Open(t.Context(), s.In, sqlite.File(path))
		if _, is := errors.AsType[*backend.ConfigError](err); !is {
			t.Errorf("got %v", err)
		}
		querytest.Equal(t, "the files", filesIn(t, dir), map[string]string{path: content})
	}
}

func TestTwoMirrorsNeverShareAFile(t *testing.T) {
	t.Parallel()
	s := querytest.Open(t, t.TempDir())
	named := sqlite.File(filepath.Join(t.TempDir(), "shop.db"))
	s.Mirror(named)
	_, err := query.Open(t.Context(), s.In, named)
	querytest.Refused(t, err, "another mirror uses the file")

	first := s.Mirror(sqlite.Default(), `CREATE VIEW one AS SELECT 1`)
	second := s.Mirror(sqlite.Default(), `CREATE VIEW one AS SELECT 2`)
	first.Expect(`SELECT * FROM one`, "1")
	second.Expect(`SELECT * FROM one`, "2")
}

func filesIn(t *testing.T, dir string) map[string]string {
	t.Helper()
	all := map[string]string{}
	querytest.Check(t, filepath.WalkDir(dir, func(path string, e fs.DirEntry, err error) error {
		if err == nil && !e.IsDir() {
			var content []byte
			content, err = os.ReadFile(path)
			all[path] = string(content)
		}
		if errors.Is(err, fs.ErrNotExist) { // the store collects meanwhile
			return nil
		}
		return err
	}))
	return all
}

func TestErasedDataLeavesAllFiles(t *testing.T) {
	t.Parallel()
	const marker = "Mallory-Marker"
	dir := t.TempDir()
	s := querytest.Open(t, dir).Mirror(sqlite.Default(), `CREATE INDEX by_customer ON "order" (Customer)`)
	idle := s.Mirror(sqlite.Default())
	fill(s, 20)
	s.Put(marker, querytest.Order{Customer: marker})
	s.Expect(`SELECT count(*) FROM "order"`, "21")
	idle.Expect(`SELECT count(*) FROM "order"`, "21")
	querytest.Check(t, idle.DB.Close())

	holders := func() (paths []string) {
		for path, content := range filesIn(t, filepath.Join(dir, "mirror")) {
			if strings.Contains(content, marker) {
				paths = append(paths, filepath.Base(path))
			}
		}
		return paths
	}
	if len(holders()) < 2 {
		t.Fatalf("before erasing, only %q have the marker", holders())
	}
	querytest.Check(t, entity.Tell(t.Context(), s.In, marker, querytest.Delete{}))
	querytest.Check(t, s.In.Erase(t.Context()))
	querytest.Equal(t, "the files with the marker", holders(), nil)
	s.Expect(`SELECT count(*) FROM "order"`, "20")
	querytest.Refused(t, errors.New(s.Problems(api.ProblemAdvice)), "a mirror is closed")
}

func sizeOf(t *testing.T, dir, name string) int64 {
	t.Helper()
	info, err := os.Stat(filepath.Join(dir, "mirror", name))
	querytest.Check(t, err)
	return info.Size()
}

func TestEraseOutwaitsALongQuery(t *testing.T) {
	t.Parallel()
	slowtest.Costly(t)
	dir := t.TempDir()
	s := querytest.Open(t, dir).Mirror(sqlite.Default())
	s.Put("large", querytest.Order{Customer: strings.Repeat("x", 1<<20)})
	endQuery := s.Stall()
	before := sizeOf(t, dir, "0.db-wal")

	erased := make(chan error, 1)
	go func() { erased <- s.In.Erase(t.Context()) }()
	for !strings.Contains(s.Problems(api.ProblemMirror), "a query still reads") {
		select {
		case err := <-erased:
			t.Fatalf("Erase has returned %v during the query", err)
		case <-time.After(10 * time.Millisecond):
		}
	}
	for i := range 3 {
		s.Put("small", querytest.Order{Cents: int64(i + 1)})
		s.Expect(`SELECT sum(Cents) FROM "order"`, fmt.Sprint(i+1))
	}
	if grown := sizeOf(t, dir, "0.db-wal") - before; grown > 3<<19 {
		t.Errorf("the log has grown by %d bytes, which is more than one copy of the rows", grown)
	}
	endQuery()
	querytest.Check(t, <-erased)
}

func TestLogStaysShortOnABusyRoute(t *testing.T) {
	t.Parallel()
	slowtest.Costly(t)
	dir := t.TempDir()
	s := querytest.Open(t, dir).Mirror(sqlite.Default())

	var clients sync.WaitGroup
	defer clients.Wait()
	defer s.DB.Close()
	slowQuery := func(*sql.Tx) error {
		<-time.After(20 * time.Millisecond)
		return nil
	}
	for range 3 {
		clients.Go(func() {
			for err := error(nil); err == nil; {
				err = s.DB.MaxAge(time.Hour).Read(t.Context(), slowQuery)
			}
		})
	}

	for i := range 100 {
		s.Put("large", querytest.Order{Customer: strings.Repeat(fmt.Sprintf("%4d", i), 1<<18)})
		s.Expect(`SELECT count(*) FROM "order"`, "1")
	}
	if size := sizeOf(t, dir, "0.db-wal"); size > 70<<20 {
		t.Errorf("the log has %d bytes", size)
	}
}

func TestOnlyItsUserMayReadTheMirror(t *testing.T) {
	t.Parallel()
	if runtime.GOOS == "windows" {
		t.Skip("files have no modes")
	}
	dir := t.TempDir()
	s := querytest.Open(t, dir).Mirror(sqlite.Default())
	s.Expect(`SELECT count(*) FROM "order"`, "0")
	for path := range filesIn(t, filepath.Join(dir, "mirror")) {
		if strings.HasSuffix(path, "-shm") { // it has only numbers of pages
			continue
		}
		info, err := os.Stat(path)
		querytest.Check(t, err)
		querytest.Equal(t, path, info.Mode().Perm(), 0o600)
	}
}

func TestQueryThatNeedsTooMuchFailsAlone(t *testing.T) {
	t.Parallel()
	s := querytest.Open(t, t.TempDir()).Mirror(sqlite.Default())
	const large = `hex(zeroblob(30000000))`
	for text, want := range map[string]string{
		`SELECT zeroblob(100000000) || 'x'`:                  "too big",
		`SELECT ` + strings.Repeat(large+"||'a', ", 7) + "1": "more memory",
		` ; -- nothing`:      "no statement",
		`SELECT 1; SELECT 2`: "multiple statements",
		`SELECT timezone('Mars/Olympus', '2026-01-01')`: "is no time zone",
	} {
		_, err := querytest.Lines(t.Context(), s.DB, text)
		querytest.Refused(t, err, want)
	}
	s.Expect(`SELECT sum(value), '$1' FROM json_each('[1, 2]')`, "3|$1")
}

func TestMirrorLetsATestSkipYears(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := sheaftest.NewCluster(t, querytest.App("shop"), 1)
		s := querytest.Shop{T: t, In: c.Member(0)}.Mirror(sqlite.Default())
		s.Put("1", querytest.Order{Cents: 1})
		c.Skip(20 * 365 * 24 * time.Hour) // a look each second would take half an hour
		s.Put("2", querytest.Order{Cents: 1})
		s.Expect(`SELECT count(*) FROM "order"`, "2")
	})
}

func TestReaderThatHasMissedAWriteMayCloseLast(t *testing.T) {
	t.Parallel()
	e, err := embedded.OpenIn(t.Context(), t.TempDir())
	querytest.Check(t, err)
	reader, err := e.Readers().Conn(t.Context())
	querytest.Check(t, err)
	querytest.Check(t, reader.QueryRowContext(t.Context(), "SELECT count(*) FROM sqlite_schema").Scan(new(int)))

	_, err = e.Writer().ExecContext(t.Context(), "CREATE TABLE later (n)")
	querytest.Check(t, err)
	querytest.Check(t, e.Writer().Close())
	querytest.Check(t, reader.Close())
	querytest.Check(t, e.Close())
}
