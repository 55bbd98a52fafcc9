package files

import (
	"bytes"
	"encoding/json"
	"errors"
	"regexp"
	"slices"
	"time"

	"github.com/sheaf-go/sheaf/internal/codec/quickjson"
)

// jsonLines decodes lines of JSON.
type jsonLines[E any] struct {
	shape  *shape         // nil for a message of protobuf
	tokens *regexp.Regexp // finds strings, and fractions that are zero
}

func (j jsonLines[E]) decode(line []byte, times times) (E, *RowError) {
	e, bad := fromJSON[E](line)
	if bad != nil && !json.Valid(line) {
		return e, bad
	}
	r := respeller{times: times, line: line}
	if j.shape != nil {
		r.value(j.shape)
	}
	switch {
	case r.bad != nil:
		return e, r.bad
	case len(r.edits) > 0:
		line = r.edited()
		e, bad = fromJSON[E](line)
	}
	if bad == nil {
		return e, nil
	}
	e, bad = withTimes[E](j.tokens.ReplaceAllFunc(line, func(found []byte) []byte {
		if found[0] == '"' {
			return found
		}
		return bytes.Repeat([]byte(" "), len(found)) // columns stay where they are
	}), times)
	if bad != nil {
		bad.Column = r.column(bad.Column)
	}
	return e, bad
}

// opensDocument reports whether the first line of a file begins a value of JSON that continues over more lines.
func opensDocument(line []byte) bool {
	line = bytes.TrimSpace(line)
	return string(line) == "{" || bytes.HasPrefix(line, []byte("[")) && !json.Valid(line) && !bytes.HasSuffix(line, []byte("]"))
}

// maxRespelled bounds the work for one line: each time that is not in the form of RFC 3339 decodes it twice more.
const maxRespelled = 32

// withTimes decodes a line, and respells the times that encoding/json refuses. Its error tells the text of a time, but not the place. A
// string may have the same text, so each place is tried with a mark.
func withTimes[E any](line []byte, times times) (E, *RowError) {
	const mark = "?"
	e, bad := fromJSON[E](line)
	for at, size, tries := 0, len(line), 0; tries < maxRespelled; tries++ {
		text := refusedTime(bad)
		i := bytes.Index(line[at:], []byte(`"`+text+`"`))
		if text == "" || i < 0 {
			if bad != nil && bad.Column > at {
				bad.Column -= len(line) - size
			}
			break
		}
		at += i + 1
		with := func(other string) []byte { return slices.Concat(line[:at], []byte(other), line[at+len(text):]) }
		if _, marked := fromJSON[E](with(mark)); refusedTime(marked) != mark {
			continue
		}
		t, err := times.parse(text)
		if err != nil {
			return e, &RowError{Column: at - len(line) + size, Err: err}
		}
		line = with(t.Format(time.RFC3339Nano))
		e, bad = fromJSON[E](line)
	}
	return e, bad
}

func refusedTime(bad *RowError) string {
	if bad != nil {
		if err, is := errors.AsType[*time.ParseError](bad.Err); is && err.Layout == time.RFC3339 {
			return err.Value
		}
	}
	return ""
}

func fromJSON[E any](line []byte) (e E, bad *RowError) {
	if string(bytes.TrimSpace(line)) == "null" {
		return e, &RowError{Err: errors.New("null is no event")}
	}
	e, err := quickjson.Decode[E](line)
	if err == nil {
		return e, nil
	}
	bad = &RowError{Err: err}
	if syntax, is := errors.AsType[*json.SyntaxError](err); is {
		bad.Column = int(syntax.Offset)
	} else if kind, is := errors.AsType[*json.UnmarshalTypeError](err); is {
		bad.Column, bad.Field = int(kind.Offset), kind.Field
	}
	return e, bad
}
