package mirror

import (
	"context"
	"database/sql"
	"errors"
	"time"

	"github.com/sheaf-go/sheaf/internal/base/hidden"
	"github.com/sheaf-go/sheaf/internal/mirror/mapping"
)

// Engine is an open database, with all that differs between SQLite and PostgreSQL.
type Engine interface {
	// Writer and Readers may return other pools after Reset.
	Writer() *sql.DB
	Readers() *sql.DB
	Dialect() Dialect
	// Judge says what an error of the database means. It takes any error.
	Judge(err error) Fault

	// Reset follows [Damaged] and [Altered]. It leaves a database that has none of the mirror's tables.
	Reset(ctx context.Context) error
	// Scrub and then EmptyLog remove what was deleted from the files of the database, as far as they can.
	Scrub(ctx context.Context) error
	// EmptyLog may return [ErrStillRead].
	EmptyLog(ctx context.Context) error
	// TrimLog follows each pass. It empties a log that has grown long.
	TrimLog(ctx context.Context)
	// Close waits for the queries that run.
	Close() error
}

// ErrStillRead says that a long query needs the log of the database.
var ErrStillRead = errors.New("a query still reads the deleted rows")

// Opener opens an engine. It is given the default folder of the app's mirrors; see package folder.
type Opener func(ctx context.Context, folder string) (Engine, error)

// OpenerOf returns the opener in a query.Engine; nil in the zero one.
func OpenerOf(e hidden.Carrier[Opener]) Opener { return *hidden.Of(e) }

// SetOpener sets what [OpenerOf] returns.
func SetOpener(e hidden.Carrier[Opener], open Opener) { *hidden.Of(e) = open }

// Dialect has the SQL of an engine.
type Dialect struct {
	Types map[mapping.Type]string
	// Parameter returns the placeholder of the nth argument, counted from 1.
	Parameter func(n int) string
	// Clustered follows the columns of a table that is best stored in the order of its key.
	Clustered string
	// Empty precedes the name of a table that is to lose all rows. A new index must not see them any more.
	Empty string
	// RewritesIndexes says that an update writes to each index whose column it sets, even to the same value.
	RewritesIndexes bool
	// Names selects those of all tables, views and indexes.
	Names string

	// Shared is nil if this process alone uses the database.
	Shared *Locks
}

// Locks are the statements that order the members which share a database. Each lasts until its transaction ends.
type Locks struct {
	Write string // keeps other writers out
	Alter string // keeps readers out
	// Read keeps Alter out. It also bounds the statements that follow, which a program may give no deadline.
	Read func(most time.Duration) string
}

// Fault is the meaning of an error.
type Fault int

// The faults.
const (
	Passing    Fault = iota // a later try may succeed
	Refused                 // a value does not fit a column or an index
	Damaged                 // the mirror must be built again
	Altered                 // a table or column is missing: in a query a mistake, and otherwise the mirror was changed
	Misspelled              // the text is no SQL, or SQLite knows no such name
	Forbidden               // a query has tried to write
)
