// Package embedded is the engine of a mirror in an SQLite file. It alone imports that library, which is still v0.
package embedded

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"sync"
	"sync/atomic"

	"github.com/ncruces/go-sqlite3"

	"github.com/sheaf-go/sheaf/internal/mirror"
	"github.com/sheaf-go/sheaf/internal/mirror/folder"
	"github.com/sheaf-go/sheaf/internal/mirror/mapping"
)

// engine implements [mirror.Engine].
type engine struct {
	file      *folder.File
	siblings  string // the folder of a default mirror; otherwise empty
	temporary string // a directory that goes with the mirror; otherwise empty
	pools     atomic.Pointer[pools]
	stuckLog  int64 // the size at which TrimLog has last failed; see log.go
}

// pools are the connections to one life of the file.
type pools struct {
	writer, readers *sql.DB
	open            sync.WaitGroup // counts the connections
}

// OpenFile returns the engine of the mirror at a path. It refuses a file that is something else.
func OpenFile(ctx context.Context, path string) (mirror.Engine, error) {
	if err := checkHeader(path); err != nil { // before a lock appears beside it
		return nil, err
	}
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		return nil, err
	}
	file, err := folder.Lock(path)
	if err != nil {
		return nil, err
	}
	return start(ctx, &engine{file: file})
}

// OpenIn returns the engine of a mirror in a folder of package folder; or of a temporary one, if that is empty.
func OpenIn(ctx context.Context, dir string) (_ mirror.Engine, err error) {
	e := &engine{siblings: dir}
	if dir == "" {
		if dir, err = os.MkdirTemp("", "sheaf-mirror-"); err != nil {
			return nil, err
		}
		e.temporary = dir
	}
	if e.file, err = folder.Claim(dir); err != nil {
		return nil, errors.Join(err, os.RemoveAll(e.temporary))
	}
	return start(ctx, e)
}

func start(ctx context.Context, e *engine) (mirror.Engine, error) {
	err := e.connect(ctx)
	if e.Judge(err) == mirror.Damaged {
		err = e.Reset(ctx)
	}
	if err != nil {
		return nil, errors.Join(fmt.Errorf("%s: %w", e.file.Path(), err), e.Close())
	}
	return e, nil
}

func (e *engine) connect(ctx context.Context) error {
	if err := create(e.file); err != nil {
		return err
	}
	p := new(pools)
	p.writer = sql.OpenDB(connector{path: e.file.Path(), open: &p.open, writes: true, syncs: e.temporary == ""})
	p.writer.SetMaxOpenConns(1)

	// The first read makes the log.
	var open files
	_, err := p.writer.ExecContext(ctx, "SELECT count(*) FROM sqlite_schema")
	if err == nil {
		open, err = filesAt(e.file.Path())
	}
	readers := max(8, runtime.GOMAXPROCS(0))
	p.readers = sql.OpenDB(connector{path: e.file.Path(), files: open, open: &p.open})
	p.readers.SetMaxOpenConns(readers)
	p.readers.SetMaxIdleConns(readers)

	e.pools.Store(p)
	return err
}

// disconnect leaves the closed pools in place, so that their users get errors.
func (e *engine) disconnect() error {
	p := e.pools.Load()
	if p == nil {
		return nil
	}
	err := errors.Join(p.readers.Close(), p.writer.Close())
	p.open.Wait()
	return err
}

func (e *engine) Writer() *sql.DB  { return e.pools.Load().writer }
func (e *engine) Readers() *sql.DB { return e.pools.Load().readers }

func (*engine) Dialect() mirror.Dialect {
	return mirror.Dialect{
		Types: map[mapping.Type]string{
			mapping.Text:     "TEXT",
			mapping.Integer:  "INTEGER",
			mapping.Unsigned: mirror.SQLiteUnsigned,
			mapping.Decimal:  mirror.SQLiteDecimal + " COLLATE " + numberCollation,
			mapping.Float:    "REAL",
			mapping.Bool:     "BOOLEAN",
			mapping.Time:     "TIMESTAMP COLLATE " + instantCollation,
			mapping.Bytes:    "BLOB",
			mapping.JSON:     mirror.SQLiteJSON,
		},
		Parameter: func(int) string { return "?" }, // SQLite takes a square of time for numbered ones
		Clustered: " WITHOUT ROWID",
		Empty:     "DELETE FROM",
		Names:     "SELECT name FROM sqlite_schema",

		RewritesIndexes: true,
	}
}

func (*engine) Judge(err error) mirror.Fault {
	_, isOfText := errors.AsType[prepareError](err)
	switch {
	case errors.Is(err, sqlite3.CORRUPT), errors.Is(err, sqlite3.NOTADB), errors.Is(err, sqlite3.IOERR_DATA),
		errors.Is(err, errGone),
		errors.Is(err, sqlite3.CONSTRAINT): // only the indexes of keys are unique, and the mirror repeats no key
		return mirror.Damaged
	case errors.Is(err, sqlite3.AUTH):
		return mirror.Forbidden
	case errors.Is(err, sqlite3.ERROR) && isOfText:
		return mirror.Misspelled
	case errors.Is(err, sqlite3.ERROR), errors.Is(err, sqlite3.TOOBIG):
		return mirror.Refused
	}
	return mirror.Passing
}

func (e *engine) Reset(ctx context.Context) error {
	_ = e.disconnect() // the file is removed anyway
	if err := e.file.Remove(); err != nil {
		return err
	}
	return e.connect(ctx)
}

// Scrub rewrites the file: even with secure_delete, a page keeps copies of the rows that have moved out of it.
func (e *engine) Scrub(ctx context.Context) error {
	if _, err := e.Writer().ExecContext(ctx, "VACUUM"); err != nil {
		return err
	}
	return folder.RemoveIdle(e.siblings)
}

func (e *engine) Close() error {
	return errors.Join(e.disconnect(), e.file.Unlock(), os.RemoveAll(e.temporary))
}
