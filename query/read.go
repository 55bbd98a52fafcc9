package query

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"encoding"
	"errors"
	"fmt"
	"reflect"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/internal/mirror"
	"github.com/sheaf-go/sheaf/internal/mirror/follow"
	"github.com/sheaf-go/sheaf/internal/mirror/mapping"
)

// ErrInTurn is the error of a query in a command or an update. It would wait for the turn in which it runs.
var ErrInTurn = errors.New("a query cannot run in a turn: run it before the command and pass its result in, " +
	"or make it the function of a call")

// mostRows bounds the result of Select.
const mostRows = 100_000

// constant is SQL that stands in the program's source, so that no input can be part of it.
type constant string

// Select returns the rows of a query, as of one epoch that has every command which had returned before. The SQL is a
// constant, whose parameters are $1, $2 and so on; for SQL that the program puts together, use [DB.Read].
//
// T is a struct with a field for each column, or the type of the only column. A field ID takes _id, and the other
// columns that begin with _ need no field. NULL reads as zero.
//
// Beyond 100,000 rows, the error is [sheaf.ErrTooLarge]. If ctx has no deadline, the query may take 30 seconds.
func Select[T any](ctx context.Context, db *DB, text constant, args ...any) ([]T, error) {
	all := []T{}
	if err := db.selectInto(ctx, reflect.ValueOf(&all).Elem(), string(text), args); err != nil {
		return nil, fmt.Errorf("query: %w", err)
	}
	return all, nil
}

func (db *DB) selectInto(ctx context.Context, all reflect.Value, text string, args []any) error {
	if err := checkCallers(); err != nil {
		return err
	}
	args, err := argumentsOf(args)
	if err != nil {
		return err
	}
	read := func(ctx context.Context, s mirror.Snapshot) error {
		all.SetLen(0)
		found, err := s.Tx.QueryContext(ctx, text, args...)
		if err != nil {
			return db.follower.Explain(err, text)
		}
		defer found.Close()

		scanner, release, err := db.scannerFor(found, resultName{all.Type().Elem(), text, s.Release}, s.IsOwn)
		if err != nil {
			return err
		}
		defer release()

		for n := 0; found.Next(); n++ {
			if n == mostRows {
				return fmt.Errorf("%w: the result has over %d rows: add a LIMIT, or use Read", sheaf.ErrTooLarge, mostRows)
			}
			all.Grow(1)
			all.SetLen(n + 1)
			if err := scanner.Scan(found, all.Index(n)); err != nil {
				return err
			}
		}
		return found.Err()
	}
	return db.follower.Read(ctx, follow.Reading{MaxAge: db.maxAge, Read: read, MayRepeat: true})
}

// argumentsOf gives each argument the form that it would have in a column.
func argumentsOf(args []any) ([]any, error) {
	converted := make([]any, len(args))
	for i, arg := range args {
		var err error
		if converted[i], err = argumentOf(arg); err != nil {
			return nil, fmt.Errorf("the argument $%d: %w", i+1, err)
		}
	}
	return converted, nil
}

func argumentOf(arg any) (any, error) {
	v := reflect.Indirect(reflect.ValueOf(arg))
	if !v.IsValid() {
		return nil, nil //nolint:nilnil // NULL
	}
	if v.Kind() == reflect.String {
		return mapping.EscapeText(v.String()), nil
	}
	if v.CanInt() || v.CanUint() || v.CanFloat() { // it is stored as a number, whatever methods it has
		return numberOf(v), nil
	}
	switch a := arg.(type) {
	case time.Time, *time.Time, driver.Valuer:
		return arg, nil
	case encoding.TextMarshaler:
		text, err := a.MarshalText()
		return mapping.EscapeText(string(text)), err
	}
	return arg, nil
}

func numberOf(v reflect.Value) any {
	switch {
	case v.CanInt():
		return v.Int()
	case v.CanUint():
		return v.Uint()
	case v.Kind() == reflect.Float32:
		return mapping.Widen(float32(v.Float()))
	}
	return v.Float()
}

// Read calls a function once, with a transaction that can only read. All its queries see one epoch, which has every
// command that had returned before. It suits SQL that the program puts together, sqlc, and results of any size.
//
// In the function, Select and Read fail. If ctx has no deadline, the transaction ends after 30 seconds.
func (db *DB) Read(ctx context.Context, read func(*sql.Tx) error) error {
	if err := checkCallers(); err != nil {
		return fmt.Errorf("query: %w", err)
	}
	inTx := func(_ context.Context, s mirror.Snapshot) error { return db.follower.Explain(lend(s.Tx, read), "") }
	if err := db.follower.Read(ctx, follow.Reading{MaxAge: db.maxAge, Read: inTx}); err != nil {
		return fmt.Errorf("query: %w", err)
	}
	return nil
}
