package peers_test

import (
	"crypto/rand"
	"fmt"
	"path/filepath"
	"strconv"
	"testing"

	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/bench/peers/internal/csqlite"
	"github.com/sheaf-go/sheaf/entity"
)

// This file has a durable log in Sheaf and in SQLite. Each operation checks its result.

const (
	rowBytes  = 70
	screenful = 50 // rows
	lobby     = "lobby"
)

type durableLog interface {
	append(b *testing.B)
	put(b *testing.B, key int64)
	readLast(b *testing.B)
	checkpoint(b *testing.B) // finishes what the system would do in the background
}

func randomRow() []byte {
	value := make([]byte, rowBytes)
	_, _ = rand.Read(value)
	return value
}

func checkLog(b *testing.B, err error, got, want int) {
	if err != nil || got != want {
		b.Helper()
		b.Fatalf("got %d and %v, want %d", got, err, want)
	}
}

type (
	rooms struct{ Room *Room }
	Room  struct{}

	appendRows struct{ Values [][]byte }
	putRow     struct {
		Key   entity.Seq
		Value []byte
	}
)

var roomLog = entity.NewCollection[Room, entity.Seq, []byte]("log")

func (c appendRows) Answer(t *entity.Turn, _ *Room) (int, error) {
	for _, value := range c.Values {
		entity.Append(t, roomLog, value)
	}
	return roomLog.Len(t), nil
}

func (c putRow) Answer(t *entity.Turn, _ *Room) (int, error) {
	roomLog.Put(t, c.Key, c.Value)
	return roomLog.Len(t), nil
}

type sheafLog struct {
	in   *entity.Instance[rooms]
	id   string
	rows int
}

func openSheafLog(b *testing.B, state backend.Config, rows int) *sheafLog {
	app := entity.NewApp[rooms]("rooms", roomLog.Part(), entity.Answers[appendRows](), entity.Answers[putRow]())
	l := &sheafLog{in: openProducer(b, state, app).in, id: lobby}
	for l.rows < rows {
		l.appendMany(b, min(5000, rows-l.rows))
	}
	return l
}

func (l *sheafLog) append(b *testing.B) { l.appendMany(b, 1) }

func (l *sheafLog) appendMany(b *testing.B, n int) {
	values := make([][]byte, n)
	for i := range values {
		values[i] = randomRow()
	}
	l.rows += n
	got, err := entity.Ask(b.Context(), l.in, l.id, appendRows{values})
	checkLog(b, err, got, l.rows)
}

func (l *sheafLog) put(b *testing.B, key int64) {
	got, err := entity.Ask(b.Context(), l.in, l.id, putRow{entity.Seq(key), randomRow()})
	checkLog(b, err, got, l.rows)
}

func (l *sheafLog) readLast(b *testing.B) { l.read(b, screenful) }

// read reads the last n rows.
func (l *sheafLog) read(b *testing.B, n int) {
	seen := 0
	for row, err := range entity.Read(b.Context(), l.in, roomLog, l.id, entity.Span[entity.Seq]{Backward: true}) {
		checkLog(b, err, int(row.Key), l.rows-seen)
		if seen++; seen == n {
			break
		}
	}
	checkLog(b, nil, seen, n)
}

func (l *sheafLog) checkpoint(b *testing.B) { mustSucceed(b, l.in.Flush(b.Context())) }

// shortLogs moves to a new entity after 21 rows, so an append finds ten on average.
type shortLogs struct {
	*sheafLog
	filled int
}

func (l *shortLogs) append(b *testing.B) {
	if l.rows == 21 {
		l.filled++
		l.id = strconv.Itoa(l.filled)
		l.rows = 0
	}
	l.sheafLog.append(b)
}

type sqliteLog struct {
	db     csqlite.Rows
	screen []byte
}

func openSQLiteLog(b *testing.B, rows int) *sqliteLog {
	const setUp = tuneSQLite + `PRAGMA cache_size = -262144;
		CREATE TABLE log (key INTEGER PRIMARY KEY, value BLOB);
		WITH RECURSIVE keys (n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM keys LIMIT %d)
			INSERT INTO log SELECT n, randomblob(%d) FROM keys;
		PRAGMA wal_checkpoint(restart)` // the file of the log keeps its size, which makes a sync cheaper
	db, err := csqlite.OpenRows(filepath.Join(b.TempDir(), "sqlite"), fmt.Sprintf(setUp, rows, rowBytes))
	mustSucceed(b, err)
	b.Cleanup(func() { _ = db.Close() })
	return &sqliteLog{db, make([]byte, screenful*rowBytes)}
}

func (l *sqliteLog) append(b *testing.B) { mustSucceed(b, l.db.Append(randomRow())) }

func (l *sqliteLog) put(b *testing.B, key int64) { mustSucceed(b, l.db.Put(key, randomRow())) }

func (l *sqliteLog) readLast(b *testing.B) {
	size, err := l.db.Last(screenful, l.screen)
	checkLog(b, err, size, len(l.screen))
}

// SQLite makes its checkpoints within its commits.
func (*sqliteLog) checkpoint(*testing.B) {}
