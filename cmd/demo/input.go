package main

import (
	"context"
	"crypto/sha256"
	_ "embed"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"time"

	"go.uber.org/zap"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/connect/files"
)

// sample holds every domestic flight of January 2001 in the USA: 508,239 rows. They come from the on-time performance
// data of the US Department of Transportation, Bureau of Transportation Statistics. A work of the US government, the
// data is in the public domain.
//
//go:embed sample.csv.zst
var sample string

// input is a file of flights, plain or compressed.
type input struct {
	name string
	file func() (io.ReadCloser, error)
	id   string // digest of the file
}

// openInput opens a file of flights; the sample if path is empty.
func openInput(path string) (*input, error) {
	in := &input{name: path, file: func() (io.ReadCloser, error) { return os.Open(path) }}
	if path == "" {
		in = &input{name: "sample.csv.zst", file: func() (io.ReadCloser, error) { return io.NopCloser(strings.NewReader(sample)), nil }}
	} else if info, err := os.Stat(path); err == nil && !info.Mode().IsRegular() {
		return nil, fmt.Errorf("the input %s is no regular file, and the demo reads it several times: save it to a file first", path)
	}
	file, err := in.file()
	if err != nil {
		return nil, err
	}
	digest := sha256.New()
	_, err = io.Copy(digest, file)
	in.id = fmt.Sprintf("%x", digest.Sum(nil)[:8])
	return in, errors.Join(err, file.Close())
}

// part is every n-th row of an input, from row i on. It is a [sheaf.Source]: it can be read again from any offset. Its positions count
// rows, which those of a [files.Source] do not; the digest in the name of its log guards against another file.
type part struct {
	input *input
	i, n  int
	rate  int         // rows that arrive in a second, in all parts together; 0: all are there
	since time.Time   // arrival of the first row; zero: the first row of a reader arrives when it is opened
	fail  func(error) // ends the run, since an input that cannot be read stays so
	log   *zap.Logger
}

var _ sheaf.Source[Flight] = part{}

// Log names the rows of the part. Members may have the input under different paths, so the name holds its digest.
func (p part) Log() string { return fmt.Sprintf("input %s, part %d of %d", p.input.id, p.i, p.n) }

func (p part) name() string { return fmt.Sprintf("flights-%d", p.i) }

// Open returns a reader that begins after the first offset rows of the part.
func (p part) Open(_ context.Context, offset uint64) (sheaf.Reader[Flight], error) {
	p.log.Info("source opened", zap.String("source", p.name()), zap.Uint64("from", offset))
	file, err := p.input.file()
	if err != nil {
		p.fail(err)
		return nil, err
	}
	from := &stream{ReadCloser: file}
	table := files.NewDecoder(p.input.name, from, files.CSV[row]())
	return &rows{Closer: file, from: from, pace: p.paceAt(offset), part: p, table: table, skip: offset*uint64(p.n) + uint64(p.i)}, nil
}

// stream is a file that fails once a context has ended, which stops the decoder within a long line and while it skips rows.
type stream struct {
	io.ReadCloser
	ended func() error
}

func (s *stream) Read(into []byte) (int, error) {
	if err := s.ended(); err != nil {
		return 0, err
	}
	return s.ReadCloser.Read(into)
}

// pace lets the rows of a part arrive.
type pace struct {
	every time.Duration // 0: all are there
	began time.Time     // arrival of the first row
	read  int           // rows since then that were read
}

func (p part) paceAt(offset uint64) pace {
	if p.rate == 0 {
		return pace{}
	}
	every := time.Duration(p.n) * time.Second / time.Duration(p.rate)
	if p.since.IsZero() {
		return pace{every, time.Now(), 0}
	}
	return pace{every, p.since, int(offset)}
}

// rows reads a part of an input.
type rows struct {
	io.Closer
	pace
	part  part
	from  *stream
	table *files.Decoder[row]
	skip  uint64 // rows before the next one of the part
	err   error  // ended the rows; io.EOF after the last one
}

// Read reads rows that have arrived. It waits for the first.
func (r *rows) Read(ctx context.Context, into []Flight, _ []uint64) (int, error) {
	most, err := r.arrived(ctx, len(into))
	if err != nil {
		return 0, err
	}
	r.from.ended = ctx.Err
	for n := range most {
		if into[n], err = r.next(); err != nil && n == 0 {
			return 0, err
		} else if err != nil {
			return n, nil // the next call returns the error
		}
		r.read++
	}
	return most, nil
}

// arrived waits for the next row, and returns how many rows have arrived, 1 to most.
func (p *pace) arrived(ctx context.Context, most int) (int, error) {
	if p.every == 0 {
		return most, ctx.Err()
	}
	select {
	case <-time.After(time.Until(p.began.Add(time.Duration(p.read) * p.every))):
		return min(most, int(time.Since(p.began)/p.every)+1-p.read), nil
	case <-ctx.Done():
		return 0, ctx.Err()
	}
}

// next returns the next row of the part. After an error it returns the same error again.
func (r *rows) next() (f Flight, err error) {
	if r.err != nil {
		return f, r.err
	}
	for ; r.skip > 0 && err == nil; r.skip-- {
		err = r.table.Skip()
	}
	var next row
	if err == nil {
		next, err = r.table.Next()
	}
	if err != nil && err != io.EOF && r.from.ended() == nil {
		if bad, is := errors.AsType[*files.RowError](err); is {
			err = bad // a board without the row would be wrong, so it is no dead letter
		}
		err = fmt.Errorf("read %w", err)
		r.part.fail(err)
	}
	r.skip, r.err = uint64(r.part.n-1), err
	return Flight{string(next.Day), string(next.Origin), string(next.Destination), int64(next.Delay)}, err
}

// row has the columns that the demo needs.
type row struct {
	Day         day     `csv:"time"`
	Origin      airport `csv:"origin"`
	Destination airport `csv:"destination"`
	Delay       int16   `csv:"delay"`
}

// day is the date of a time as it is written, whatever its zone.
type day string

func (d *day) UnmarshalText(text []byte) error {
	if len(text) == len("2001-01-01T00:01") { // timetables count the hours on, as in 24:10
		*d = day(text[:len(time.DateOnly)])
		if _, err := time.Parse(time.DateOnly, string(*d)); err == nil {
			return nil
		}
	}
	t, err := files.ParseTime(string(text))
	*d = day(t.Format(time.DateOnly))
	return err
}

// airport is a code in capitals.
type airport string

func (a *airport) UnmarshalText(text []byte) error {
	*a = airport(strings.ToUpper(string(text)))
	if len(*a) != len("ORD") || strings.ContainsFunc(string(*a), func(r rune) bool { return (r < 'A' || r > 'Z') && (r < '0' || r > '9') }) {
		return fmt.Errorf("%.80q is no airport: want three letters or digits, as in ORD", text)
	}
	return nil
}
