package monitor

import (
	"errors"
	"net/http"
	"time"

	"github.com/sheaf-go/sheaf/internal/admin/sqlrows"
)

// The query box gets no further row once it has this much.
const (
	boxRows  = 1000
	boxBytes = 8 << 20
)

// stallTime is how long a client may take nothing. Its query holds a turn and a transaction meanwhile, and the end
// of a context does not end a write.
const stallTime = time.Minute

var errBoxIsFull = errors.New("the query box is full")

// rowStream is the sqlrows.Sink that sends the rows of a query as they come.
type rowStream struct {
	response http.ResponseWriter
	lines    *sqlrows.Writer
	wantsAll bool

	hasBegun    bool // the status has left
	hasMore     bool
	rows, bytes int
}

func newRowStream(w http.ResponseWriter, wantsAll bool) *rowStream {
	s := &rowStream{response: w, wantsAll: wantsAll}
	s.lines = sqlrows.NewWriter(s)
	return s
}

func (s *rowStream) Columns(names []string) error {
	s.hasBegun = true
	s.response.Header().Set("Content-Type", sqlrows.MediaType)
	return s.lines.Columns(names)
}

func (s *rowStream) Row(cells []sqlrows.Cell) error {
	if !s.wantsAll && (s.rows == boxRows || s.bytes >= boxBytes) {
		s.hasMore = true
		return errBoxIsFull
	}
	s.rows++
	return s.lines.Row(cells)
}

// Write sends a line.
func (s *rowStream) Write(line []byte) (int, error) {
	// This fails behind a middleware that hides the connection. The server's own WriteTimeout then applies.
	_ = http.NewResponseController(s.response).SetWriteDeadline(time.Now().Add(stallTime))
	s.bytes += len(line)
	return s.response.Write(line)
}

// finish ends the answer with the outcome of its query. An error keeps its lines, and each client escapes it.
func (s *rowStream) finish(outcome error) {
	if !s.hasBegun && outcome != nil {
		reply(s.response, http.StatusUnprocessableEntity, failure{outcome.Error()})
		return
	}
	end := sqlrows.End{More: s.hasMore}
	if outcome != nil && !s.hasMore {
		end.Error = outcome.Error()
	}
	_ = s.lines.End(end) // a client that misses this line knows that the answer has broken off
}
