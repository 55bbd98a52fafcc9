package files

import (
	"bufio"
	"bytes"
	"compress/gzip"
	"context"
	"io"

	"github.com/klauspost/compress/zstd"
	"github.com/sheaf-go/sheaf/internal/base/plaintext"
	"golang.org/x/text/transform"
)

const (
	maxRow    = 1 << 20 // bytes of a row; a longer one is rejected. Positions depend on it.
	chunkSize = 32 << 10
	maxWindow = 128 << 20 // bytes of memory that a stream of zstd may ask for, as with the command zstd
	bom       = "\ufeff"
)

// text cuts a stream into rows. It undoes compression and UTF-16, and turns each line end into \n. The rows
// of a stream without a byte order mark keep their bytes, so that no charset changes a position.
type text struct {
	from      io.Reader
	separator byte // of cells, whose quotes may hold line ends; 0: a row is a line
	growing   bool // more may follow the end, so a row is whole only with its line end
	plain     bool // it can be read further after an end

	decoder  *plaintext.Decoder
	decoding *transform.Writer // through the decoder to Write; unlike a reader, it can continue after an end
	begun    bool              // Write has had text

	chunk   []byte       // nil before the first read
	unread  bytes.Buffer // at most a row and a chunk
	afterCR bool
	err     error // came with the last chunk
	lines   int   // that were returned
	scan    scan
}

// scan is what is known about the unread bytes, so that none is searched once for each row or chunk. Its numbers are offsets in them.
// A line that begins within quotes has the same end whichever row has opened them, so the lines after a stray quote are read only once.
type scan struct {
	first    int  // no line ends before it
	open     bool // the first line ends within quotes
	quoted   int  // start of a line; each line between the first and this one begins and ends within quotes
	searched int  // no line ends between quoted and it
	spoiled  bool // the line at quoted has a stray quote if it begins within quotes
}

// after returns the scan of the bytes that follow a row.
func (s scan) after(row int) scan {
	if row >= s.quoted {
		return scan{}
	}
	return scan{quoted: s.quoted - row, searched: s.searched - row, spoiled: s.spoiled}
}

// unpack looks at the first bytes of the stream.
func (t *text) unpack() error {
	r := bufio.NewReader(t.from)
	head, err := r.Peek(4)
	if err != nil && err != io.EOF {
		return err
	}
	var packed io.Reader
	switch whole := len(head) == 4; {
	case bytes.HasPrefix(head, []byte("\x1f\x8b")):
		packed, err = gzip.NewReader(r)
	case string(head) == "\x28\xb5\x2f\xfd", whole && head[0]&0xf0 == 0x50 && string(head[1:]) == "\x2a\x4d\x18":
		packed, err = zstd.NewReader(r, zstd.WithDecoderConcurrency(1), zstd.WithDecoderMaxWindow(maxWindow)) // so it needs no Close
	case !whole: // what follows might make it compressed
		packed, err = bytes.NewReader(head), nil
	}
	if err != nil {
		return err
	}
	if t.plain = packed == nil; !t.plain {
		r = bufio.NewReader(packed)
	}
	t.from = r
	return nil
}

// next returns the next row, which is valid until the next call, and the number of its first line. Of a row that is too long
// it returns maxRow+1 bytes.
func (t *text) next(ctx context.Context) (row []byte, line int, err error) {
	end := t.rowEnd(false)
	for end < 0 {
		if err := ctx.Err(); err != nil {
			return nil, t.lines + 1, err
		}
		err := t.fill()
		if err != nil && (err != io.EOF || t.growing || t.unread.Len() == 0) {
			return nil, t.lines + 1, err
		}
		if err != nil && !bytes.HasSuffix(t.unread.Bytes(), []byte("\n")) {
			t.unread.WriteByte('\n')
		}
		end = t.rowEnd(err != nil)
	}
	row, line, t.scan = t.unread.Next(end+1), t.lines+1, t.scan.after(end+1)
	t.lines += bytes.Count(row, []byte("\n"))
	if end > maxRow {
		return row[:maxRow+1], line, nil
	}
	return bytes.TrimPrefix(row[:end], []byte(bom)), line, nil // files that were joined have one in the middle
}

// rowEnd returns the index of the line end after the first row; -1 if that needs more bytes. A stray quote spoils only its own line.
func (t *text) rowEnd(last bool) int {
	data, s := t.unread.Bytes(), &t.scan
	n := bytes.IndexByte(data[s.first:], '\n')
	if n < 0 {
		s.first = min(len(data), maxRow+1)
		t.unread.Truncate(s.first)
		return -1
	}
	s.first += n
	if line := data[:s.first]; !s.open && (t.separator == 0 || bytes.IndexByte(line, '"') < 0 || quotesOf(line, t.separator, false) != open) {
		return s.first
	}
	if s.open = true; s.quoted <= s.first {
		s.quoted, s.searched, s.spoiled = s.first+1, s.first+1, false
	}
	for limit := min(len(data), maxRow+1); !s.spoiled && s.searched < limit; {
		if n = bytes.IndexByte(data[s.searched:limit], '\n'); n < 0 {
			s.searched = limit
			break
		}
		end := s.searched + n
		switch quotesOf(data[s.quoted:end], t.separator, true) {
		case closed:
			return end
		case stray:
			s.spoiled = true
		case open:
			s.quoted, s.searched = end+1, end+1
		}
	}
	if s.spoiled || last || len(data) > maxRow {
		return s.first
	}
	return -1
}

// inQuotes reports whether whole lines wait for a closing quote.
func (t *text) inQuotes() bool { return bytes.IndexByte(t.unread.Bytes(), '\n') >= 0 }

// fill reads a chunk, or returns the error that came with the last one.
func (t *text) fill() error {
	if t.chunk == nil {
		t.chunk, t.err = make([]byte, chunkSize), t.unpack()
		t.decoder = plaintext.NewDecoder()
		t.decoding = transform.NewWriter(t, t.decoder)
	}
	if err := t.err; err != nil {
		if err == io.EOF && t.plain && t.growing {
			t.err = nil
		}
		return err
	}
	var n int
	n, t.err = t.from.Read(t.chunk)
	if _, err := t.decoding.Write(t.chunk[:n]); err != nil {
		return err
	}
	if mayGoOn := t.plain && t.growing; t.err == io.EOF && !mayGoOn {
		return t.decoding.Close() // the decoder holds back what may be the start of a mark or a character
	}
	return nil
}

// Write adds decoded text to the unread bytes.
func (t *text) Write(decoded []byte) (int, error) {
	if !t.begun && len(decoded) > 0 {
		t.begun = true
		if t.decoder.Marked() && !t.decoder.Converted() {
			t.unread.WriteString(bom) // in positions, a mark of UTF-8 counts towards the length of its row
		}
	}
	for rest := decoded; len(rest) > 0; {
		if t.afterCR {
			rest = bytes.TrimPrefix(rest, []byte("\n"))
		}
		var part []byte
		part, rest, t.afterCR = bytes.Cut(rest, []byte("\r"))
		if t.unread.Write(part); t.afterCR {
			t.unread.WriteByte('\n')
		}
	}
	return len(decoded), nil
}
