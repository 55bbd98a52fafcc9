package mirror

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"errors"
	"reflect"
	"sync"
	"time"
)

// ErrBehind says that the tables do not show what a reader needs: a long pass runs, or somebody has replaced them.
var ErrBehind = errors.New("the mirror is catching up")

// Snapshot is a transaction that only reads, and sees one epoch.
type Snapshot struct {
	Tx      *sql.Tx
	Release string // differs for other tables
	IsOwn   bool   // false while they are those of another release
}

// errPlans says that a connection has prepared statements for other tables.
var errPlans = errors.New("the connection is of no more use")

// Read calls a function at most once, with a snapshot that is at least as new as what a pass has reached. A shared
// database needs a context with a deadline.
func (m *Mirror) Read(ctx context.Context, least Reached, read func(Snapshot) error) error {
	for {
		err := m.readOnce(ctx, least, read)
		if err != errPlans { //nolint:errorlint // the function's own errors are no reason
			return err
		}
	}
}

func (m *Mirror) readOnce(ctx context.Context, least Reached, read func(Snapshot) error) error {
	conn, err := m.engine.Readers().Conn(ctx)
	if err != nil {
		return err
	}
	defer conn.Close()

	err = m.readOn(ctx, conn, least, read)
	if err == errPlans { //nolint:errorlint // as above
		_ = conn.Raw(func(any) error { return driver.ErrBadConn }) // so the pool closes it
	}
	return err
}

func (m *Mirror) readOn(ctx context.Context, conn *sql.Conn, least Reached, read func(Snapshot) error) error {
	options := sql.TxOptions{ReadOnly: true}
	if m.dialect.Shared != nil {
		options.Isolation = sql.LevelRepeatableRead
	}
	tx, err := conn.BeginTx(ctx, &options)
	if err != nil {
		return err
	}
	defer tx.Rollback() //nolint:errcheck // it has only read

	// The lock comes before the snapshot, so no change of the tables lies between them.
	if m.dialect.Shared != nil {
		deadline, _ := ctx.Deadline()
		if _, err := tx.ExecContext(ctx, m.dialect.Shared.Read(time.Until(deadline))); err != nil {
			return err
		}
	}
	var store, release string
	var seq uint64
	err = tx.QueryRowContext(ctx, "SELECT store, seq, program FROM _sheaf").Scan(&store, &seq, &release)
	if err != nil && !errors.Is(err, sql.ErrNoRows) {
		return err
	}
	if store != least.Store.String() || seq < least.Seq {
		return ErrBehind
	}

	if m.dialect.Shared != nil && !knownPlans.fit(conn, release) {
		return errPlans
	}

	// The function may hang, as on a slow client. That must hold up neither other queries, nor the mirror's end.
	stop := context.AfterFunc(ctx, func() { _ = conn.Close() }) // it waits for the rollback that ctx causes
	defer stop()
	return read(Snapshot{Tx: tx, Release: release, IsOwn: release == m.release})
}

// plans remembers which tables each connection has read. A driver keeps a connection's prepared statements, and
// PostgreSQL fails a SELECT * that was prepared before its table gained a column.
type plans struct {
	mu       sync.Mutex
	releases map[uintptr]string // by the address of the connection, which the pool must be free to forget
}

var knownPlans plans //nolint:gochecknoglobals // a pool may outlive a mirror

// mostConnections bounds the plans. At the limit all are forgotten, so a query may fail once in the next rollout.
const mostConnections = 4096

// fit reports whether a connection may read the tables of a release.
func (p *plans) fit(conn *sql.Conn, release string) bool {
	var address uintptr
	_ = conn.Raw(func(own any) error { // if the connection is closed, so is its transaction
		if v := reflect.ValueOf(own); v.Kind() == reflect.Pointer {
			address = v.Pointer()
		}
		return nil
	})

	p.mu.Lock()
	defer p.mu.Unlock()
	if had, known := p.releases[address]; known && had != release {
		delete(p.releases, address)
		return false
	}
	if p.releases == nil || len(p.releases) >= mostConnections {
		p.releases = map[uintptr]string{}
	}
	p.releases[address] = release
	return true
}
