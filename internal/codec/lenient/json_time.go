package lenient

import (
	"bytes"
	"encoding"
	"encoding/json"
	"encoding/json/jsontext"
	jsonv2 "encoding/json/v2"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"time"
)

// timeError is the fault of a time in a line.
type timeError struct {
	error
	offset int // of its first byte
}

// readTime reads the next value as a time, which may be the key of a map.
func (s Times) readTime(d *jsontext.Decoder, t *time.Time) error {
	if kind := d.PeekKind(); kind == 'n' || kind == '{' || kind == '[' {
		return errors.ErrUnsupported // package json goes on as usual
	}
	token, err := d.ReadValue()
	if err != nil {
		return err
	}
	text := unquoted(token)
	if t.UnmarshalText(text) == nil { // RFC 3339 comes before any layout
		return nil
	}
	parsed, err := s.Parse(string(text))
	if err != nil {
		return &timeError{err, int(d.InputOffset()) - len(token)}
	}

	// It keeps only the offset of its zone, as a time in RFC 3339 does.
	*t = parsed.UTC()
	if _, offset := parsed.Zone(); offset != 0 {
		*t = parsed.In(time.FixedZone("", offset))
	}
	return nil
}

// maxTries bounds the work for one value with a method UnmarshalJSON: each try calls that twice.
const maxTries = 100

var errManyTimes = fmt.Errorf("a value with a method UnmarshalJSON has more than %d times that are not in "+
	"RFC 3339: write them as in 2001-01-31T18:30:00+01:00", maxTries)

// readByMethod gives the next value to a method of the program, whose times [Times.readTime] cannot reach.
func (s Times) readByMethod(d *jsontext.Decoder, pointer json.Unmarshaler) error {
	if !callsMethod(d, pointer) {
		return errors.ErrUnsupported
	}
	text, err := d.ReadValue()
	if err != nil {
		return err
	}
	err = pointer.UnmarshalJSON(text)
	if refusedTime(err) == "" {
		return err
	}
	return s.rewriteTimes(text, int(d.InputOffset()), err, func(text []byte) error {
		reflect.ValueOf(pointer).Elem().SetZero()
		return pointer.UnmarshalJSON(text)
	})
}

// readByText is [Times.readByMethod] for a method UnmarshalText.
func (s Times) readByText(d *jsontext.Decoder, pointer encoding.TextUnmarshaler) error {
	if _, hasOther := pointer.(jsonv2.UnmarshalerFrom); hasOther || d.PeekKind() != '"' {
		return errors.ErrUnsupported
	}
	quoted, err := d.ReadValue()
	if err != nil {
		return err
	}
	err = pointer.UnmarshalText(unquoted(quoted))
	if refusedTime(err) == "" {
		return err
	}
	return s.rewriteTimes(quoted, int(d.InputOffset()), err, func(quoted []byte) error {
		return pointer.UnmarshalText(unquoted(quoted))
	})
}

// rewriteTimes takes a value that ends at an offset of its line, and that a method has refused with an error.
// It writes one time after the other in RFC 3339, and lets the method read each result.
func (s Times) rewriteTimes(text []byte, end int, err error, read func([]byte) error) error {
	at, size := 0, len(text)
	for tries := 0; ; tries++ {
		refused := refusedTime(err)
		i := bytes.Index(text[at:], []byte(`"`+refused+`"`))
		if refused == "" || i < 0 {
			break
		}
		if tries == maxTries {
			return errManyTimes
		}
		at += i + 1
		with := func(other string) []byte { return slices.Concat(text[:at], []byte(other), text[at+len(refused):]) }

		// The error has no place, and a string may have the same text. So a mark shows whether this is the time.
		const mark = "?"
		if refusedTime(read(with(mark))) != mark {
			continue
		}
		t, bad := s.Parse(refused)
		if bad != nil {
			return &timeError{bad, end - len(text[at-1:])} // the rest of the text is as in the line
		}
		text = with(t.Format(time.RFC3339Nano))
		err = read(text)
	}
	if wrong, is := errors.AsType[*json.UnmarshalTypeError](err); is && wrong.Offset > int64(at) {
		wrong.Offset -= int64(len(text) - size) // the times before it have changed their lengths
	}
	return err
}

// callsMethod reports whether package json would give the next value to a method UnmarshalJSON.
func callsMethod(d *jsontext.Decoder, pointer json.Unmarshaler) bool {
	switch pointer.(type) {
	case *time.Time, jsonv2.UnmarshalerFrom:
		return false
	}
	around, read := d.StackIndex(d.StackDepth())
	isKey := around == '{' && read%2 == 0
	return !isKey
}

// refusedTime returns the text that an error refuses as not in RFC 3339; empty for any other error.
func refusedTime(err error) string {
	if bad, is := errors.AsType[*time.ParseError](err); is && bad.Layout == time.RFC3339 {
		return bad.Value
	}
	return ""
}
