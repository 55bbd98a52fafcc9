package sqlsink

import (
	"cmp"
	"context"
	"database/sql"
	"database/sql/driver"
	"errors"
	"fmt"
	"time"

	"github.com/sheaf-go/sheaf/internal/base/safely"
	"github.com/sheaf-go/sheaf/internal/base/waiting"
	"github.com/sheaf-go/sheaf/merger"
)

// stage says where a transaction has failed.
type stage int

const (
	elsewhere stage = iota // or not at all; no message is to blame
	inWrite                // the function write returned an error
	inPanic                // it panicked
	atEnd                  // the commit or the rollback failed
)

// What a slow call waits for.
var (
	errNoConnection = errors.New(
		"waiting for a connection to the database: check the server, and the limit of sql.DB.SetMaxOpenConns")
	errNoAnswer = errors.New(
		"waiting for the database: check the server, and whether a transaction holds the row of sheaf_positions")
	errWriting = errors.New(
		"the function write has not returned yet: check whether its statements wait for a lock")
)

// transact writes a batch in one transaction, and commits it or rolls it back.
func (s *Sink[M]) transact(
	ctx context.Context, last *lastTry, batch []merger.Messages[M], end func(*sql.Tx) error,
) (stage, error) {
	// Take one connection for the whole try.
	connected := waiting.For(ctx, errNoConnection)
	conn, err := s.db.Conn(ctx)
	connected()
	if err != nil {
		return elsewhere, err
	}
	defer conn.Close()
	defer waiting.For(ctx, errNoAnswer)()

	// Find out the kind of server, unless an earlier try has, and begin.
	on := last.server
	if on == nil {
		on = serverOf(ctx, conn)
	}
	defer on.restore(ctx, conn)
	tx, err := conn.BeginTx(ctx, nil)
	if err != nil {
		return elsewhere, err
	}

	// After a failed commit or rollback, some drivers leave the transaction open. Resume would
	// read a position on that connection that the database does not hold.
	at, err := s.fill(ctx, tx, on, last, batch)
	if err != nil {
		if failed := tx.Rollback(); failed != nil && !errors.Is(failed, sql.ErrTxDone) {
			discard(conn)
		}
		return at, err
	}
	if err := end(tx); err != nil {
		_ = tx.Rollback() // if the context has ended, the commit has not begun
		discard(conn)
		return atEnd, err
	}
	last.server = on
	return elsewhere, nil
}

// discard drops a connection from the pool.
func discard(c *sql.Conn) {
	_ = c.Raw(func(any) error { return driver.ErrBadConn })
}

// fill runs the statements of a transaction. The update of the position comes first: it locks the
// row, so that a second writer waits, and then finds another position.
func (s *Sink[M]) fill(
	ctx context.Context, tx *sql.Tx, on *server, last *lastTry, batch []merger.Messages[M],
) (stage, error) {
	idle := min(max(leastIdle, 2*last.took), 24*time.Hour) // a write that is only slow passes at its next try
	if err := on.limit(ctx, tx, idle); err != nil {
		return elsewhere, fmt.Errorf("limit the idle time: %w", err)
	}
	first, to := batch[0], batch[0].After
	if len(first.All) > 0 { // a search may pass no message
		to = batch[len(batch)-1].Last()
	}
	if err := movePosition(ctx, tx, last.key, first.Output, first.After, to); err != nil {
		return elsewhere, err
	}

	last.took = 0
	for i, m := range batch {
		size := cmp.Or(last.most, len(m.All))
		for from := 0; from < len(m.All); from += size {
			began := time.Now()
			at, err := s.callWrite(ctx, tx, between(batch[i:i+1], from, from+size)[0])
			last.took = max(last.took, time.Since(began))
			if err != nil {
				return at, err
			}
		}
	}
	return elsewhere, nil
}

// movePosition changes the row with a key from one position to another.
func movePosition(ctx context.Context, tx *sql.Tx, key, output string, from, to merger.MessagePosition) error {
	done, err := tx.ExecContext(ctx, fmt.Sprintf(
		"UPDATE sheaf_positions SET position = '%s' WHERE output = '%s' AND position = '%s'", to, key, from))
	if err != nil {
		return fmt.Errorf("update sheaf_positions: %w", err)
	}
	n, err := done.RowsAffected()
	if err == nil && n != 1 && from != to { // MySQL does not count a row that stays as it is
		return &StaleError{output, from}
	}
	return err
}

// callWrite calls the user's function. A panic is an error, so that its message is found.
func (s *Sink[M]) callWrite(ctx context.Context, tx *sql.Tx, m merger.Messages[M]) (at stage, err error) {
	defer safely.Recover("the function write", &err)
	defer waiting.For(ctx, errWriting)()
	at = inPanic //nolint:wastedassign // a panic returns it
	err = s.write(ctx, tx, m)
	return inWrite, err
}

// between returns the messages of a batch from one index to before another.
func between[M any](batch []merger.Messages[M], from, to int) (part []merger.Messages[M]) {
	for _, m := range batch {
		count := len(m.All)
		if from < count && to > 0 {
			if from > 0 {
				m.After = m.All[from-1].Position
			}
			m.All = m.All[max(from, 0):min(to, count)]
			part = append(part, m)
		}
		from -= count
		to -= count
	}
	return part
}
