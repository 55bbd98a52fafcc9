// Package rowprint prints the rows of a query: as a table for a terminal, as CSV, or as JSON Lines.
package rowprint

import (
	"bufio"
	"io"

	"github.com/sheaf-go/sheaf/internal/admin/sqlrows"
)

// Printer prints one answer.
type Printer interface {
	sqlrows.Sink
	// Finish prints the rows that are still held. The query has failed unless isComplete.
	Finish(isComplete bool) error
}

// output buffers the lines of a printer. It keeps the first error, so only the end of a line needs a check.
type output struct{ *bufio.Writer }

func newOutput(w io.Writer) output { return output{bufio.NewWriterSize(w, 1<<16)} }

func (o output) add(text string) { _, _ = o.WriteString(text) } // endLine has the error

func (o output) endLine() error { return o.WriteByte('\n') }

// Finish implements [Printer] for those that hold no rows.
func (o output) Finish(bool) error { return o.Flush() }
