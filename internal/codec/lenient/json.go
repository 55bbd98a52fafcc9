package lenient

import (
	"bytes"
	"encoding/json"
	"errors"
	"regexp"
	"slices"
	"time"
	"unicode/utf8"

	"github.com/sheaf-go/sheaf/internal/codec/quickjson"
)

// Error says why a text is no value.
type Error struct {
	Column int    // number of the byte, from 1; 0 if the whole text is wrong
	Field  string // empty if unknown
	Err    error
}

// tokens finds strings, and fractions that are zero.
var tokens = regexp.MustCompile(`"(?:[^"\\]|\\.)*"|\.0+\b`) //nolint:gochecknoglobals // constant

// Decode reads one value of JSON, by the rules that files.JSON lists.
func Decode[E any](line []byte, times Times) (E, *Error) {
	e, exact, err := quickjson.DecodeExact[E](line)
	if exact { // the most common text needs no second pass
		return e, nil
	}
	bad := errorOf(line, err)
	if bad != nil && (!utf8.Valid(line) || !json.Valid(line)) {
		return e, bad
	}
	r := respeller{times: times, line: line}
	if s := shapeFor[E](); s != nil {
		r.value(s)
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
	e, bad = withTimes[E](tokens.ReplaceAllFunc(line, func(found []byte) []byte {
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

// maxRespelled bounds the work for one line: each time that is not in the form of RFC 3339 decodes it twice more.
const maxRespelled = 32

// withTimes decodes a line, and respells the times that encoding/json refuses. Its error tells the text of a time, but not the place. A
// string may have the same text, so each place is tried with a mark.
func withTimes[E any](line []byte, times Times) (E, *Error) {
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
		t, err := times.Parse(text)
		if err != nil {
			return e, &Error{Column: at - len(line) + size, Err: err}
		}
		line = with(t.Format(time.RFC3339Nano))
		e, bad = fromJSON[E](line)
	}
	return e, bad
}

func refusedTime(bad *Error) string {
	if bad != nil {
		if err, is := errors.AsType[*time.ParseError](bad.Err); is && err.Layout == time.RFC3339 {
			return err.Value
		}
	}
	return ""
}

func fromJSON[E any](line []byte) (E, *Error) {
	e, err := quickjson.Decode[E](line)
	return e, errorOf(line, err)
}

// errorOf finds the place of an error in a line; nil if there is none.
func errorOf(line []byte, err error) *Error {
	if err == nil {
		return nil
	}
	if string(bytes.TrimSpace(line)) == "null" {
		return &Error{Err: errors.New("null is no event")}
	}
	bad := &Error{Err: err}
	if syntax, is := errors.AsType[*json.SyntaxError](err); is {
		bad.Column = int(syntax.Offset)
	} else if kind, is := errors.AsType[*json.UnmarshalTypeError](err); is {
		bad.Column, bad.Field = int(kind.Offset), kind.Field
	}
	return bad
}
