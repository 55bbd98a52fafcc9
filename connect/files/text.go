package files

import (
	"bufio"
	"bytes"
	"compress/gzip"
	"io"

	"github.com/klauspost/compress/zstd"
	"golang.org/x/text/encoding/unicode"
)

const (
	maxRow    = 1 << 20 // bytes of a row; a longer one is rejected. Positions depend on it.
	chunkSize = 32 << 10
	maxWindow = 128 << 20 // bytes of memory that a stream of zstd may ask for, as with the command zstd
	bom       = "\ufeff"
)

// text cuts a stream into rows. It undoes compression and UTF-16, and turns each line end into \n.
type text struct {
	from      io.Reader
	separator byte // of cells, whose quotes may hold line ends; 0: a row is a line
	growing   bool // more may follow the end, so a row is whole only with its line end
	plain     bool // it can be read on behind an end

	chunk   []byte       // nil before the first read
	unread  bytes.Buffer // at most a row and a chunk
	afterCR bool
	err     error // came with the last chunk
	lines   int   // that were returned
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
	if head, err = r.Peek(2); err != nil && err != io.EOF {
		return err
	}
	if t.from = r; string(head) == "\xff\xfe" || string(head) == "\xfe\xff" {
		t.from, t.plain = unicode.UTF16(unicode.LittleEndian, unicode.ExpectBOM).NewDecoder().Reader(r), false
	}
	return nil
}

// next returns the next row, which is valid until the next call, and the number of its first line. Of a row that is too long
// it returns maxRow+1 bytes.
func (t *text) next() (row []byte, line int, err error) {
	end := t.rowEnd(false)
	for end < 0 {
		err := t.fill()
		if err != nil && (err != io.EOF || t.growing || t.unread.Len() == 0) {
			return nil, t.lines + 1, err
		}
		if err != nil && !bytes.HasSuffix(t.unread.Bytes(), []byte("\n")) {
			t.unread.WriteByte('\n')
		}
		end = t.rowEnd(err != nil)
	}
	row, line = t.unread.Next(end+1), t.lines+1
	t.lines += bytes.Count(row, []byte("\n"))
	if end > maxRow {
		return row[:maxRow+1], line, nil
	}
	return bytes.TrimPrefix(row[:end], []byte(bom)), line, nil // files that were joined have one in the middle
}

// rowEnd returns the index of the line end behind the first row; -1 if that needs more bytes. A stray quote spoils only its own line.
func (t *text) rowEnd(last bool) int {
	data := t.unread.Bytes()
	end := bytes.IndexByte(data, '\n')
	if end < 0 {
		t.unread.Truncate(min(len(data), maxRow+1))
		return -1
	}
	if t.separator == 0 || bytes.IndexByte(data[:end], '"') < 0 {
		return end
	}
	if data = data[:min(len(data), maxRow+1)]; len(data) <= maxRow {
		data = data[:bytes.LastIndexByte(data, '\n')+1] // an unfinished line may end in half a character of UTF-16
	}
	for at := 0; ; at++ {
		n, ok := cellEnd(data[at:], t.separator)
		switch at += n; {
		case at == len(data) && !last && at <= maxRow:
			return -1
		case at == len(data) || !ok:
			return end
		case data[at] == '\n':
			return at
		}
	}
}

// inQuotes reports whether whole lines wait for a closing quote.
func (t *text) inQuotes() bool { return bytes.IndexByte(t.unread.Bytes(), '\n') >= 0 }

// cellEnd returns the length of the first cell. If its quotes are wrong, it returns false, and where that shows.
func cellEnd(data []byte, separator byte) (n int, ok bool) {
	ends := func() bool { return n == len(data) || data[n] == separator || data[n] == '\n' }
	skipSpaces := func() {
		for !ends() && (data[n] == ' ' || data[n] == '\t') {
			n++
		}
	}
	if skipSpaces(); ends() || data[n] != '"' {
		for !ends() {
			n++
		}
		return n, true
	}
	for n < len(data) && data[n] == '"' {
		inside := bytes.IndexByte(data[n+1:], '"')
		if inside < 0 {
			return len(data), false
		}
		n += inside + 2
	}
	skipSpaces()
	return n, ends()
}

// fill reads a chunk, or returns the error behind the last one.
func (t *text) fill() error {
	if t.chunk == nil {
		t.chunk, t.err = make([]byte, chunkSize), t.unpack()
	}
	if err := t.err; err != nil {
		if err == io.EOF && t.plain && t.growing {
			t.err = nil
		}
		return err
	}
	var n int
	n, t.err = t.from.Read(t.chunk)
	for rest := t.chunk[:n]; len(rest) > 0; {
		if t.afterCR {
			rest = bytes.TrimPrefix(rest, []byte("\n"))
		}
		var part []byte
		part, rest, t.afterCR = bytes.Cut(rest, []byte("\r"))
		if t.unread.Write(part); t.afterCR {
			t.unread.WriteByte('\n')
		}
	}
	return nil
}
