package lenient

import (
	"bytes"
	"encoding/json"
	jsonv2 "encoding/json/v2"
	"errors"
	"regexp"

	"github.com/sheaf-go/sheaf/internal/codec/protovalue"
	"github.com/sheaf-go/sheaf/internal/codec/quickjson"
)

// Error says why a text is no value.
type Error struct {
	Column int    // number of the byte, from 1; 0 if the whole text is wrong
	Field  string // empty if unknown
	Err    error
}

// A Reader has the settings of [Decode]. It learns about each type once, so keep it for many lines.
type Reader struct{ json *protovalue.JSONReader }

// NewReader returns a reader that takes the given forms of times.
func NewReader(times Times) Reader {
	return Reader{protovalue.NewJSONReader(jsonv2.JoinUnmarshalers(
		jsonv2.UnmarshalFromFunc(times.readTime),
		jsonv2.UnmarshalFromFunc(times.readByMethod),
		jsonv2.UnmarshalFromFunc(times.readByText),
	))}
}

// Decode reads one value of JSON, by the rules that files.JSON lists.
func Decode[E any](line []byte, r Reader) (E, *Error) {
	if e, isFlat := quickjson.DecodeFlat[E](line); isFlat {
		return e, nil
	}
	edits := editsFor(line, shapeFor[E]())
	line = edited(line, edits)
	e, err := protovalue.ReadJSON[E](r.json, line)
	if err != nil && bytes.Contains(line, []byte(".0")) && json.Valid(line) {
		// 33.0 fits an integer, also one that a method of the program reads.
		e, err = protovalue.ReadJSON[E](r.json, withoutZeroFractions(line))
	}
	if err == nil {
		return e, nil
	}
	bad := errorOf(line, err)
	bad.Column = originalColumn(bad.Column, edits)
	return e, bad
}

// tokens finds strings, and fractions that are zero.
var tokens = regexp.MustCompile(`"(?:[^"\\]|\\.)*"|\.0+\b`) //nolint:gochecknoglobals // constant

func withoutZeroFractions(line []byte) []byte {
	return tokens.ReplaceAllFunc(line, func(found []byte) []byte {
		if found[0] == '"' {
			return found
		}
		return bytes.Repeat([]byte(" "), len(found)) // columns stay where they are
	})
}

// errorOf finds the place of an error in a line.
func errorOf(line []byte, err error) *Error {
	if string(bytes.TrimSpace(line)) == "null" {
		return &Error{Err: errors.New("null is no event")}
	}
	if moment, is := errors.AsType[*timeError](err); is {
		return &Error{Column: moment.offset + 1, Err: moment.error}
	}
	if syntax, is := errors.AsType[*json.SyntaxError](err); is {
		return &Error{Column: int(syntax.Offset), Err: err}
	}
	if kind, is := errors.AsType[*json.UnmarshalTypeError](err); is {
		return &Error{Column: int(kind.Offset), Field: kind.Field, Err: err}
	}
	return &Error{Err: err}
}
