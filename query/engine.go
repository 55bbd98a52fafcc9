package query

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/sheaf-go/sheaf/internal/base/hidden"
	"github.com/sheaf-go/sheaf/internal/mirror"
	"github.com/sheaf-go/sheaf/internal/mirror/mapping"
)

// Engine says where a mirror is kept, and which kinds it has. Package sqlite and [Postgres] return one.
type Engine struct {
	opener          //nolint:unused // hidden.Of reaches it
	kinds  []string // empty for all
}

type opener = hidden.Value[mirror.Opener] //nolint:unused // as above

// Only returns an engine that mirrors only some kinds, such as "Order", each with its collections.
func (e Engine) Only(kind string, more ...string) Engine {
	e.kinds = slices.Concat([]string{kind}, more)
	return e
}

// Postgres keeps one mirror for all members, in the current schema of a database. Only the kinds that are named go
// there, with their collections; for a stream app, name "states". The program brings the driver, such as
// github.com/jackc/pgx/v5/stdlib, and closes the pool after the mirror.
//
// During a rollout, the tables are those of the higher App.Version. If no member of that release is left, another takes
// them over: five seconds after a Close, or a minute after a crash. Queries wait meanwhile.
func Postgres(db *sql.DB, kind string, more ...string) Engine {
	var e Engine
	mirror.SetOpener(&e, func(context.Context, string) (mirror.Engine, error) {
		if db == nil {
			return nil, errors.New("the pool is nil: open one with sql.Open")
		}
		return postgres{db}, nil
	})
	return e.Only(kind, more...)
}

// postgres implements [mirror.Engine].
type postgres struct{ db *sql.DB }

func (p postgres) Writer() *sql.DB  { return p.db }
func (p postgres) Readers() *sql.DB { return p.db }

func (postgres) Dialect() mirror.Dialect {
	return mirror.Dialect{
		Types: map[mapping.Type]string{
			mapping.Text:     "text",
			mapping.Integer:  "bigint",
			mapping.Unsigned: "numeric(20)",
			mapping.Decimal:  "numeric",
			mapping.Float:    "double precision",
			mapping.Bool:     "boolean",
			mapping.Time:     "timestamptz",
			mapping.Bytes:    "bytea",
			mapping.JSON:     "jsonb",
		},
		Parameter: func(n int) string { return "$" + strconv.Itoa(n) },
		Empty:     "TRUNCATE",
		Names: "SELECT relname FROM pg_class JOIN pg_namespace n ON n.oid = relnamespace " +
			"WHERE n.nspname = current_schema()",
		Shared: &mirror.Locks{
			// The server ends the transaction of a writer that is frozen or cut off, which would keep the lock for hours.
			Write: "SELECT set_config('idle_in_transaction_session_timeout', '60s', true), " +
				"set_config('statement_timeout', '0', true), " + // an index may take longer than the role's queries
				"pg_advisory_xact_lock(hashtext('sheaf ' || current_schema()))",
			Alter: "LOCK TABLE _sheaf",
			Read:  beginReading,
		},
	}
}

// beginReading is two statements in one round trip. The server's time-out comes after the context's, which so gives
// the error.
func beginReading(most time.Duration) string {
	millis := min(max(most, 0).Milliseconds()+100, math.MaxInt32)
	return fmt.Sprintf("SET LOCAL statement_timeout = %d; LOCK TABLE _sheaf IN ACCESS SHARE MODE", millis)
}

// stateError is an error of the server, from pgx or from lib/pq.
type stateError interface {
	error
	SQLState() string
}

// Judge goes by https://www.postgresql.org/docs/current/errcodes-appendix.html.
func (postgres) Judge(err error) mirror.Fault {
	failure, isOfServer := errors.AsType[stateError](err)
	if !isOfServer {
		return mirror.Passing
	}
	const (
		undefinedTable  = "42P01"
		undefinedColumn = "42703"
		uniqueViolation = "23505"
		syntaxError     = "42601"
		readOnly        = "25006"

		// These are classes.
		dataException    = "22"
		limitExceeded    = "54"
		raisedByFunction = "P0"
	)
	state := failure.SQLState()
	switch state {
	case undefinedTable, undefinedColumn, uniqueViolation:
		return mirror.Altered
	case syntaxError:
		return mirror.Misspelled
	case readOnly:
		return mirror.Forbidden
	}
	isOfState := func(class string) bool { return strings.HasPrefix(state, class) }
	if slices.ContainsFunc([]string{dataException, limitExceeded, raisedByFunction}, isOfState) {
		return mirror.Refused
	}
	return mirror.Passing
}

func (p postgres) Reset(ctx context.Context) error { return mirror.Drop(ctx, p) }

// Scrub can reach neither the server's dead rows, nor its log.
func (postgres) Scrub(context.Context) error    { return nil }
func (postgres) EmptyLog(context.Context) error { return nil }
func (postgres) TrimLog(context.Context)        {}

func (postgres) Close() error { return nil }
