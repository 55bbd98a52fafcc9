package sheaftest_test

import (
	"bufio"
	"bytes"
	"context"
	"fmt"
	"io"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/sheaftest"
)

// line is an event that no codec could store.
type line struct {
	text []byte
	self *line
}

// lineLog has 1,000 lines at the even positions.
type lineLog struct{ quirk string }

func (l lineLog) Log() string {
	if l.quirk == "has no name" {
		return ""
	}
	return "lines"
}

func (l lineLog) Open(_ context.Context, at uint64) (sheaf.Reader[*line], error) {
	first := at / 2
	if l.quirk == "ignores the position" {
		first = 0
	}
	var b bytes.Buffer
	for i := first; i < 1000; i++ {
		fmt.Fprintf(&b, "%07d\n", i)
	}
	return &lineReader{l.quirk, bufio.NewScanner(&b)}, nil
}

type lineReader struct {
	quirk string
	lines *bufio.Scanner
}

func (*lineReader) Close() error { return nil }

func (r *lineReader) Read(ctx context.Context, events []*line, positions []uint64) (int, error) {
	if !r.lines.Scan() || r.quirk == "ends early" {
		return 0, r.atEnd(ctx)
	}
	e := &line{text: bytes.Clone(r.lines.Bytes())}
	events[0], e.self = e, e
	positions[0]++
	switch r.quirk {
	case "reuses its buffer":
		e.text = r.lines.Bytes()
	case "counts from 0":
		positions[0] = 0
	}
	return 1, nil
}

func (r *lineReader) atEnd(ctx context.Context) error {
	switch r.quirk {
	case "waits":
		<-ctx.Done()
		return ctx.Err()
	case "ignores its context":
		<-time.After(time.Minute)
	case "does not wait":
		return nil
	case "wraps the end":
		return fmt.Errorf("scan: %w", io.EOF)
	}
	return io.EOF
}

func TestGoodSourcesPass(t *testing.T) {
	sheaftest.Source(t, lineLog{}, 1000)
	sheaftest.Source(t, lineLog{}, 1)
	sheaftest.Source(t, lineLog{"reuses its buffer"}, 1000)
	synctest.Test(t, func(t *testing.T) { sheaftest.Source(t, lineLog{"waits"}, 1000) })
}

func TestBrokenSourcesAreCaught(t *testing.T) {
	for quirk, want := range map[string]string{
		"has no name":          "0 bytes",
		"ignores the position": "opened again at",
		"counts from 0":        "position 0 follows 0",
		"ends early":           "after 0 of 1000 events",
		"ignores its context":  "has not returned",
		"does not wait":        "returned 0 events",
		"wraps the end":        "scan: EOF",
	} {
		synctest.Test(t, func(t *testing.T) {
			if err := sheaftest.CheckSource(t, lineLog{quirk}, 1000); err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("a source that %s: got %v, want an error with %q", quirk, err, want)
			}
			<-time.After(time.Minute) // lets the reader end
		})
	}
}
