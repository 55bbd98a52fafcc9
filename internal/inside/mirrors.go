package inside

import (
	"context"
	"slices"
	"sync"
)

// Mirror is the SQL mirror of package query, as Erase and the monitor use it. It names no type of database/sql, so a
// program without a mirror does not link that package.
type Mirror interface {
	// Erase returns when the mirror has lost all that the store has erased.
	Erase(ctx context.Context) error
	// Remains says where erased data may still lie after Erase; nil if nowhere.
	Remains() error

	// Query runs one statement that only reads, as a program's own query would.
	Query(ctx context.Context, text string, to Results) error
	// Tables returns the names of the columns of each table.
	Tables() map[string][]string
	// IsShared reports whether the database is a server's, where a query may read more than the mirror.
	IsShared() bool
	// IsClosed reports whether the mirror answers no more queries.
	IsClosed() bool
	// Close returns when it uses neither the store nor its database. It may be called twice.
	Close() error
}

// Results takes the answer to a query. An error ends the query, which then returns it.
type Results interface {
	// Columns is called once, before any row.
	Columns(names []string) error
	// Row gets values of the types nil, bool, int64, float64, string, []byte, time.Time, json.Number for an exact
	// number, and json.RawMessage. They are valid until it returns.
	Row(values []any) error
}

// Mirrors lists those that were opened on an instance. The zero value is ready.
type Mirrors struct {
	mu  sync.Mutex
	all []Mirror
}

// Add lists a mirror for the life of the instance, since its database stays when it is closed.
func (ms *Mirrors) Add(m Mirror) {
	ms.mu.Lock()
	defer ms.mu.Unlock()
	ms.all = append(ms.all, m)
}

// All returns the mirrors in the order of their opening.
func (ms *Mirrors) All() []Mirror {
	ms.mu.Lock()
	defer ms.mu.Unlock()
	return slices.Clone(ms.all)
}
