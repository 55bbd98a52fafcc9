package query

import (
	"database/sql"
	"reflect"
	"sync"

	"github.com/sheaf-go/sheaf/internal/mirror/scanning"
)

// scanners keeps those of past queries, since matching columns to fields takes as long as reading a page. The texts
// are constants and releases are few, so it stays small.
type scanners struct {
	byName sync.Map // of resultName to *sync.Pool
}

// resultName decides the columns of a result, and their fields.
type resultName struct {
	row     reflect.Type
	text    string
	release string // of the tables
}

// scannerFor returns a scanner for a result, and the function that gives it back.
func (db *DB) scannerFor(found *sql.Rows, name resultName, isOwn bool) (*scanning.Scanner, func(), error) {
	kept, has := db.scanners.byName.Load(name)
	if !has {
		kept, _ = db.scanners.byName.LoadOrStore(name, new(sync.Pool))
	}
	pool := kept.(*sync.Pool) //nolint:forcetypeassert // see above

	// A query of PostgreSQL may also read the team's own tables, whose columns change with no release.
	s, has := pool.Get().(*scanning.Scanner)
	names, err := found.Columns()
	if err != nil {
		return nil, nil, err
	}
	if !has || !s.Fits(names) {
		if s, err = db.newScanner(found, name.row, isOwn); err != nil {
			return nil, nil, err
		}
	}
	return s, func() { pool.Put(s) }, nil
}

func (db *DB) newScanner(found *sql.Rows, row reflect.Type, isOwn bool) (*scanning.Scanner, error) {
	columns, err := found.ColumnTypes()
	if err != nil {
		return nil, err
	}
	if isOwn {
		return scanning.New(row, columns, nil)
	}

	// During a rollout, SELECT * also returns the fields that the next release has added.
	return scanning.New(row, columns, func(name string) bool { return !db.follower.HasColumn(name) })
}
