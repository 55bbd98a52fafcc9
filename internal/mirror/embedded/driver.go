package embedded

import (
	"cmp"
	"context"
	"database/sql"
	"database/sql/driver"
	"errors"
	"fmt"
	"math"
	"regexp"
	"strings"
	"time"

	"github.com/ncruces/go-sqlite3"
	sqldriver "github.com/ncruces/go-sqlite3/driver"

	"github.com/sheaf-go/sheaf/internal/mirror/mapping"
)

// This file wraps the library's driver, so that it takes what PostgreSQL's drivers take. It also keeps prepared
// statements, and turns the panic of a query that runs out of memory into its error.

type libraryConn interface {
	sqldriver.Conn
	driver.Validator
	driver.SessionResetter
}

// conn is used by one goroutine at a time.
type conn struct {
	libraryConn
	idle   map[string]*stmt // by their text
	closed func()
	tx     context.Context // that of the open transaction; nil outside one
	failed error           // what a collation has met in the step that runs
}

func (c *conn) BeginTx(ctx context.Context, options driver.TxOptions) (driver.Tx, error) {
	begun, err := c.libraryConn.BeginTx(ctx, options)
	if err != nil {
		return nil, err
	}
	c.tx = ctx
	return tx{begun, c}, nil
}

type tx struct {
	own driver.Tx
	of  *conn
}

func (t tx) Commit() error {
	t.of.tx = nil
	return t.own.Commit()
}

func (t tx) Rollback() error {
	t.of.tx = nil
	return t.own.Rollback()
}

// within returns the context of a statement, which must also end with its transaction: database/sql would only wait.
func (c *conn) within(ctx context.Context) context.Context {
	if c.tx == nil || c.tx == ctx {
		return ctx
	}
	return either{ctx, c.tx}
}

// either is enough for the library, which polls Err.
type either struct {
	context.Context
	other context.Context
}

func (e either) Err() error { return cmp.Or(e.Context.Err(), e.other.Err()) }

// mostIdle bounds the kept statements. At the limit, any other makes room.
const mostIdle = 128

// prepareError is a mistake in the text of a statement, and so none of a value.
type prepareError struct{ error }

func (e prepareError) Unwrap() error { return e.error }

// tokens matches a parameter such as $2, and all in which that would be none.
var tokens = regexp.MustCompile(`(?s)'[^']*'|"[^"]*"|--[^\n]*|/\*.*?\*/|\$\d+`)

// numbered returns a text with ?2 for $2, which SQLite would take for a name, and give the first argument.
func numbered(text string) string {
	if !strings.Contains(text, "$") {
		return text
	}
	return tokens.ReplaceAllStringFunc(text, func(token string) string {
		if digits, isParameter := strings.CutPrefix(token, "$"); isParameter {
			return "?" + digits
		}
		return token
	})
}

var errNoStatement = errors.New("the text has no statement")

func (c *conn) PrepareContext(ctx context.Context, text string) (_ driver.Stmt, err error) {
	if s := c.idle[text]; s != nil {
		delete(c.idle, text)
		return s, nil
	}
	defer recoverMemory(&err)
	if isBlank(text) { // the library would return a statement that panics
		return nil, errNoStatement
	}
	prepared, err := c.libraryConn.PrepareContext(ctx, numbered(text))
	if err != nil {
		return nil, prepareError{err}
	}
	own := prepared.(libraryStmt) //nolint:forcetypeassert // the library's only type
	return &stmt{libraryStmt: own, of: c, text: text}, nil
}

var blank = regexp.MustCompile(`(?s)^(?:[\s;]|--[^\n]*|/\*.*?(?:\*/|$))*`)

func isBlank(text string) bool {
	text, _, _ = strings.Cut(text, "\x00") // SQLite reads no further
	return len(blank.FindString(text)) == len(text)
}

func (c *conn) Close() error {
	defer c.closed()
	for _, s := range c.idle {
		_ = s.libraryStmt.Close() // it repeats the error of its last use
	}
	return c.libraryConn.Close()
}

type libraryStmt interface {
	driver.Stmt
	driver.StmtExecContext
	driver.StmtQueryContext
	BindCount() int
}

type stmt struct {
	libraryStmt
	of   *conn
	text string
}

// Close keeps the statement for the next use of its text.
func (s *stmt) Close() error {
	idle := s.of.idle
	if idle[s.text] != nil {
		return s.libraryStmt.Close()
	}
	for text, other := range idle {
		if len(idle) < mostIdle {
			break
		}
		delete(idle, text)
		_ = other.libraryStmt.Close() // as above
	}
	idle[s.text] = s
	return nil
}

// NumInput makes a missing argument an error, and not NULL.
func (s *stmt) NumInput() int { return s.BindCount() }

// CheckNamedValue gives an argument the form of its column.
func (*stmt) CheckNamedValue(arg *driver.NamedValue) (err error) {
	switch v := arg.Value.(type) {
	case nil, int64, float64, bool:
	case string:
		return checkSize(len(v))
	case []byte:
		return checkSize(len(v))
	case time.Time:
		arg.Value = textOf(v.UTC())
	case uint64:
		arg.Value = int64(v)
		if v > math.MaxInt64 { // bytes stay exact, and sort after all numbers
			arg.Value = fmt.Appendf(nil, "%020d", v)
		}
	default:
		if arg.Value, err = driver.DefaultParameterConverter.ConvertValue(v); err != nil {
			return err
		}
		return (*stmt).CheckNamedValue(nil, arg) // it may have become a time
	}
	return nil
}

// checkSize comes before the library copies a value into its memory.
func checkSize(n int) error {
	if n > largestValue {
		return sqlite3.TOOBIG
	}
	return nil
}

func (s *stmt) ExecContext(ctx context.Context, args []driver.NamedValue) (_ driver.Result, err error) {
	defer recoverMemory(&err)
	return s.libraryStmt.ExecContext(s.of.within(ctx), args)
}

func (s *stmt) QueryContext(ctx context.Context, args []driver.NamedValue) (_ driver.Rows, err error) {
	defer recoverMemory(&err)
	found, err := s.libraryStmt.QueryContext(s.of.within(ctx), args)
	if err != nil {
		return nil, err
	}
	return rows{found.(libraryRows), s.of}, nil //nolint:forcetypeassert // the library's only type
}

type libraryRows interface {
	driver.RowsColumnScanner
	ColumnTypeDatabaseTypeName(index int) string
}

type rows struct {
	libraryRows
	of *conn
}

func (r rows) NextRow() (err error) {
	defer recoverMemory(&err)
	r.of.failed = nil
	err = r.libraryRows.NextRow()
	return cmp.Or(r.of.failed, err)
}

// ScanColumn reads each form of a time, also from an expression. The library knows one.
func (r rows) ScanColumn(scan driver.ScanContext, index int, into any) error {
	switch into.(type) {
	case *time.Time, **time.Time, *sql.NullTime, *sql.Null[time.Time]:
	default:
		return r.libraryRows.ScanColumn(scan, index, into)
	}
	var text sql.NullString
	if err := r.libraryRows.ScanColumn(scan, index, &text); err != nil {
		return err
	}
	if !text.Valid {
		return sql.ConvertAssign(scan, into, nil)
	}
	at, isTime := mapping.ParseTime(text.String)
	if !isTime {
		return errNoTime(text.String)
	}
	return sql.ConvertAssign(scan, into, at)
}

func (r rows) Close() (err error) {
	defer recoverMemory(&err)
	return r.libraryRows.Close()
}

var errMemory = errors.New("the statement needs more memory than SQLite may take: ask for less at once")

func recoverMemory(err *error) {
	switch p := recover(); {
	case p == nil:
	case fmt.Sprint(p) == "sqlite3: out of memory": // the library does not export the value
		*err = errMemory
	default:
		panic(p)
	}
}
