package monitor

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/sheaf-go/sheaf/internal/admin/sqlrows"
	"github.com/sheaf-go/sheaf/internal/inside"
)

// Bounds of the route sql. The program's own queries use the same mirror, and must not be crowded out.
const (
	largestQuery = 256 << 10 // bytes of a request
	mostQueries  = 2         // at a time; another waits for queueTime, and is then refused
	queueTime    = 5 * time.Second
	boxTime      = 30 * time.Second // for the rows of the dashboard
	allRowsTime  = 10 * time.Minute // for those of the command
)

// queries serves the route sql, for any app.
type queries struct {
	*desk
	running chan struct{} // holds a value for each query
}

func (h *handler) serveSQL(w http.ResponseWriter, r *http.Request) {
	switch {
	case h.queries == nil:
		reply(w, http.StatusForbidden, failure{noStates})
	case r.Method == http.MethodPost:
		if err := h.queries.answer(w, r); err != nil {
			replyError(w, err)
		}
	default:
		serve(w, r, readTime, h.queries.tables)
	}
}

// mirrorFor returns the mirror that a request may query. It looks each time, since a program may open its mirror
// after the handler.
func (q *queries) mirrorFor(r *http.Request) (inside.Mirror, error) {
	for _, m := range slices.Backward(q.Mirrors.All()) {
		if m.IsClosed() {
			continue
		}
		if !m.IsShared() {
			return m, nil
		}
		if _, err := q.identify(r); err != nil {
			return nil, refuse(http.StatusForbidden, "the mirror is in PostgreSQL, where a query can read whatever "+
				"the program's database role can: so only those whom monitor.Options.Operator accepts may query it")
		}
		return m, nil
	}
	return nil, refuse(http.StatusNotFound, "this program has no open SQL mirror: call query.Open in it, "+
		"or query its store with sheaf sql --state")
}

// tableList is the body of a GET.
type tableList struct {
	Tables map[string][]string // the columns of each
	Engine string
}

func (q *queries) tables(r *http.Request) (tableList, error) {
	m, err := q.mirrorFor(r)
	if err != nil {
		return tableList{}, err
	}
	list := tableList{Tables: m.Tables(), Engine: "SQLite"}
	if m.IsShared() {
		list.Engine = "PostgreSQL"
	}
	return list, nil
}

// answer runs the query of a request. It returns only the errors for which the query has not begun.
func (q *queries) answer(w http.ResponseWriter, r *http.Request) error {
	// Another site could not read the rows, but could learn them from the time that a query takes.
	if err := q.checkOrigin(r, "a query"); err != nil {
		return err
	}
	if err := checkMedia(r, "a query"); err != nil {
		return err
	}
	m, err := q.mirrorFor(r)
	if err != nil {
		return err
	}
	// The body comes before the turn, so that a slow sender holds none.
	asked, err := readQuery(w, r)
	if err != nil {
		return err
	}
	select {
	case q.running <- struct{}{}:
		defer func() { <-q.running }()
	case <-time.After(queueTime):
		return refuse(http.StatusTooManyRequests, "the monitor runs %d queries already: try again later", mostQueries)
	case <-r.Context().Done():
		return r.Context().Err()
	}

	limit := boxTime
	if asked.All {
		limit = allRowsTime
	}
	ctx, cancel := context.WithTimeout(r.Context(), limit) // it also ends when the client leaves
	defer cancel()
	rows := newRowStream(w, asked.All)
	err = m.Query(ctx, asked.SQL, sqlrows.FromValues(rows))
	if err != nil && errors.Is(ctx.Err(), context.DeadlineExceeded) {
		err = fmt.Errorf("the query was stopped after %v: narrow it, or run it on the store with sheaf sql", limit)
	}
	rows.finish(err)
	return nil
}

// readQuery reads the body to its end. Only then does the server notice a client that leaves.
func readQuery(w http.ResponseWriter, r *http.Request) (sqlrows.Request, error) {
	var asked sqlrows.Request
	body, err := io.ReadAll(http.MaxBytesReader(w, r.Body, largestQuery))
	if _, isLarge := errors.AsType[*http.MaxBytesError](err); isLarge {
		return asked, refuse(http.StatusRequestEntityTooLarge, "a query may have at most %d KiB", largestQuery>>10)
	}
	if err == nil {
		decoder := json.NewDecoder(bytes.NewReader(body))
		decoder.DisallowUnknownFields()
		err = decoder.Decode(&asked)
	}
	switch {
	case err != nil:
		return asked, refuse(http.StatusBadRequest, "read the query: %.200v", err)
	case strings.TrimSpace(asked.SQL) == "":
		return asked, refuse(http.StatusBadRequest, "the query is empty")
	}
	return asked, nil
}
