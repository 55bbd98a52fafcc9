package sqlsink

import (
	"context"
	"database/sql"
	"fmt"
	"time"
)

// leastIdle is how long the server waits for the next statement of a transaction before it ends the connection. A writer that is frozen
// or cut off would else keep its successor from the row.
const leastIdle = 10 * time.Second

// server says how a database limits idle transactions. The zero value stands for one that cannot.
type server struct {
	postgres, mysql bool
	usual           time.Duration // the limit of the program's connections; 0 for none
}

// serverOf asks for the setting of each kind of server. It must not run in a transaction, which an error ends on PostgreSQL.
func serverOf(ctx context.Context, c *sql.Conn) *server {
	var n int64
	if c.QueryRowContext(ctx, "SELECT setting FROM pg_catalog.pg_settings WHERE name = 'idle_in_transaction_session_timeout'").Scan(&n) == nil {
		return &server{postgres: true, usual: time.Duration(n) * time.Millisecond}
	}
	if c.QueryRowContext(ctx, "SELECT @@SESSION.wait_timeout").Scan(&n) == nil {
		return &server{mysql: true, usual: time.Duration(n) * time.Second}
	}
	return &server{}
}

// limit sets the limit of a transaction, unless the usual one is shorter.
func (s *server) limit(ctx context.Context, tx *sql.Tx, idle time.Duration) (err error) {
	switch {
	case s.usual > 0 && s.usual <= idle:
	case s.postgres:
		_, err = tx.ExecContext(ctx, fmt.Sprintf("SET LOCAL idle_in_transaction_session_timeout = %d", idle.Milliseconds()))
	case s.mysql:
		_, err = tx.ExecContext(ctx, waitTimeout(idle))
	}
	return err
}

// restore leaves a connection to the program as it was, or else drops it from the pool. MySQL has no setting for one transaction.
func (s *server) restore(ctx context.Context, c *sql.Conn) {
	if !s.mysql {
		return
	}
	if _, err := c.ExecContext(ctx, waitTimeout(s.usual)); err != nil {
		discard(c)
	}
}

func waitTimeout(d time.Duration) string {
	return fmt.Sprintf("SET SESSION wait_timeout = %d", d/time.Second)
}
