package embedded

import (
	"context"
	"database/sql/driver"
	"errors"
	"net/url"
	"path/filepath"
	"strings"
	"sync"

	"github.com/ncruces/go-sqlite3"
	sqldriver "github.com/ncruces/go-sqlite3/driver"

	"github.com/sheaf-go/sheaf/internal/mirror/mapping"
)

const (
	largestValue = 64 << 20
	// writerMemory lets the writer compare two rows of the largest size. A reader has the library's 256 MiB.
	writerMemory = 1 << 30
	writerWaits  = "busy_timeout(5000)"
)

// connector opens the connections of one pool.
type connector struct {
	path   string
	files  files // those that the writer has open; none for its own connector
	open   *sync.WaitGroup
	writes bool
	syncs  bool // the file is to survive a loss of power
}

func (connector) Driver() driver.Driver { return new(sqldriver.SQLite) }

func (c connector) Connect(ctx context.Context) (driver.Conn, error) {
	if err := c.files.check(); err != nil {
		return nil, err
	}
	library, err := new(sqldriver.SQLite).OpenConnector(c.name())
	if err != nil {
		return nil, err
	}
	if c.writes {
		ctx = sqlite3.WithMaxMemory(ctx, writerMemory)
	}
	opened, err := library.Connect(ctx)
	if err != nil {
		return nil, err
	}
	own := opened.(libraryConn) //nolint:forcetypeassert // the library documents it
	wrapped := &conn{libraryConn: own, idle: map[string]*stmt{}, closed: c.open.Done}
	if err := c.setUp(wrapped); err != nil {
		return nil, errors.Join(err, own.Close())
	}
	c.open.Add(1)
	return wrapped, nil
}

func (c connector) name() string {
	// LIKE is as in PostgreSQL, so a pattern for the tenant acme does not find Acme.
	pragmas := []string{"case_sensitive_like(on)"}
	if c.writes {
		pragmas = append(pragmas, writerWaits, "journal_mode(wal)", "secure_delete(off)",
			"wal_autocheckpoint(2000)", "cache_size(-8000)", "journal_size_limit(16000000)")
	} else {
		pragmas = append(pragmas, "query_only(on)")
	}
	if c.writes && !c.syncs {
		pragmas = append(pragmas, "synchronous(off)")
	}

	// With modeof, the log is as private as the file. With a form of times, the driver guesses none in other text.
	options := url.Values{"_pragma": pragmas, "modeof": {c.path}, "_timefmt": {mapping.TimeForm}, "mode": {"rw"}}
	file := url.URL{Scheme: "file", OmitHost: true, Path: filepath.ToSlash(c.path)}
	return file.String() + "?" + strings.ReplaceAll(options.Encode(), "+", "%20") // SQLite reads no + as a space
}

func (c connector) setUp(wrapped *conn) error {
	raw := wrapped.Raw()
	raw.Limit(sqlite3.LIMIT_LENGTH, largestValue)
	if err := addFunctions(raw, func(err error) { wrapped.failed = err }); err != nil || c.writes {
		return err
	}

	// The library panics in that checkpoint if a reader closes last, and has not seen the last write.
	if _, err := raw.Config(sqlite3.DBCONFIG_NO_CKPT_ON_CLOSE, true); err != nil {
		return err
	}
	return raw.SetAuthorizer(onlyReads)
}

// onlyReads also keeps a query from other files, which ATTACH and VACUUM INTO would reach.
func onlyReads(action sqlite3.AuthorizerActionCode, _, _, _, _ string) sqlite3.AuthorizerReturnCode {
	switch action {
	case sqlite3.AUTH_SELECT, sqlite3.AUTH_READ, sqlite3.AUTH_FUNCTION, sqlite3.AUTH_RECURSIVE, sqlite3.AUTH_TRANSACTION:
		return sqlite3.AUTH_OK
	default:
		return sqlite3.AUTH_DENY
	}
}
