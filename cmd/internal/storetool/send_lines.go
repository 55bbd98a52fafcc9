package storetool

import (
	"bufio"
	"bytes"
	"io"

	"github.com/sheaf-go/sheaf/internal/base/plaintext"
	"golang.org/x/text/transform"
)

// maxLine is the most bytes of a line. A letter has at most 1 MiB, and several times that as JSON.
const maxLine = 16 << 20

// lineReader reads a text as editors and shells save it: UTF-8, or UTF-16 with a byte order mark, and
// with any kind of line end.
type lineReader struct {
	text    *plaintext.Decoder
	from    *bufio.Reader
	number  int // of the last line, from 1
	afterCR bool
}

func newLineReader(r io.Reader) *lineReader {
	text := plaintext.NewDecoder()
	return &lineReader{text: text, from: bufio.NewReader(transform.NewReader(r, text))}
}

// next returns the next line that is not blank, or [io.EOF]. Of a line that is too long it returns
// maxLine+1 bytes.
func (r *lineReader) next() ([]byte, error) {
	for {
		line, err := r.read()
		if err != nil || len(line) > maxLine {
			return line, err
		}
		line = bytes.TrimSpace(bytes.TrimPrefix(line, []byte("\ufeff"))) // joined files have a mark each
		if len(line) > 0 {
			return line, nil
		}
	}
}

func (r *lineReader) read() (line []byte, _ error) {
	r.number++
	for {
		b, err := r.from.ReadByte()
		if err == io.EOF && len(line) > 0 {
			return line, nil
		}
		if err != nil {
			return nil, err
		}
		endsCRLF := b == '\n' && r.afterCR
		r.afterCR = b == '\r'
		switch {
		case endsCRLF:
		case b == '\n' || b == '\r':
			return line, nil
		case len(line) <= maxLine:
			line = append(line, b)
		}
	}
}
