package protovalue

import (
	"bytes"
	"cmp"
	"encoding/json"
	"encoding/json/jsontext"
	jsonv2 "encoding/json/v2"
	"errors"
	"fmt"
	"reflect"
	"strings"

	"google.golang.org/protobuf/proto"

	"github.com/sheaf-go/sheaf/internal/codec/fixedzone"
)

var errNull = errors.New("it is empty or null")

// readOptions are those of json.Unmarshal, on which the types and tags of programs rely. But that replaces
// invalid Unicode with U+FFFD, so different keys would become one.
func readOptions(strict bool) jsonv2.Options {
	return jsonv2.JoinOptions(
		json.DefaultOptionsV1(),
		jsontext.AllowInvalidUTF8(false),
		jsonv2.RejectUnknownMembers(strict),
	)
}

// unmarshalPlain takes a message for a struct like any other.
func unmarshalPlain(text []byte, pointer any, strict bool) error {
	return jsonv2.Unmarshal(text, pointer, readOptions(strict))
}

// A JSONReader decodes what [ToJSON] wrote. It learns about each type once, so keep it for many texts.
type JSONReader struct {
	messages messageReader
	options  jsonv2.Options
}

//nolint:gochecknoglobals // constant, and package json keeps in them which function serves each type
var (
	usualReader  = newJSONReader(false, nil)
	strictReader = newJSONReader(true, nil)
)

// NewJSONReader returns the reader of [FromJSON], with further functions for some types.
func NewJSONReader(further *jsonv2.Unmarshalers) *JSONReader { return newJSONReader(false, further) }

func newJSONReader(strict bool, further *jsonv2.Unmarshalers) *JSONReader {
	messages := messageReader{strict}
	functions := jsonv2.JoinUnmarshalers(jsonv2.UnmarshalFromFunc(messages.inner), further)
	return &JSONReader{messages, jsonv2.JoinOptions(readOptions(strict), jsonv2.WithUnmarshalers(functions))}
}

// FromJSON decodes what [ToJSON] wrote. It ignores fields that T lacks. It refuses null, an object without
// any field of T, and what [CheckUnicode] or [CheckNumbers] refuses.
func FromJSON[T any](text []byte) (T, error) { return ReadJSON[T](usualReader, text) }

// FromStrictJSON is [FromJSON], except that it refuses each field that T lacks, and always accepts an empty object.
func FromStrictJSON[T any](text []byte) (T, error) { return ReadJSON[T](strictReader, text) }

// ReadStrictJSON is [FromStrictJSON] for a pointer to a zero value.
func ReadStrictJSON(text []byte, pointer any) error { return strictReader.read(text, pointer) }

// ReadJSON is [FromJSON] with a reader of the caller.
func ReadJSON[T any](r *JSONReader, text []byte) (v T, err error) {
	err = r.read(text, &v)
	return v, err
}

func (r *JSONReader) read(text []byte, pointer any) error {
	trimmed := bytes.TrimSpace(text)
	if len(trimmed) == 0 || string(trimmed) == "null" {
		return errNull
	}
	if err := CheckNumbers(trimmed); err != nil {
		return err
	}

	var err error
	if IsType(reflect.TypeOf(pointer).Elem()) {
		err = r.messages.wholeMessage(text, emptyIn(pointer))
	} else {
		err = r.value(text, pointer)
	}
	if err != nil {
		return cmp.Or(CheckUnicode(text), err) // the libraries refuse the same, but name no remedy
	}
	return nil
}

// value reads a value that is no message.
func (r *JSONReader) value(text []byte, pointer any) error {
	err := jsonv2.Unmarshal(text, pointer, r.options)
	if bad, is := errors.AsType[*innerError](err); is {
		return fmt.Errorf("field %.200s: %w", fieldAt(text, bad.end), bad.error)
	}
	if err != nil {
		return err
	}
	fixedzone.Apply(reflect.ValueOf(pointer))
	NameZeros(text, pointer)
	if r.messages.strict {
		return nil
	}
	return checkKeys(text, reflect.ValueOf(pointer))
}

// innerError is the fault of a message inside another value. It has an offset instead of a path, which
// may be long: package json reads on after an error, and drops all but the first.
type innerError struct {
	error
	end int64
}

// inner reads the next value, which is that of a message.
func (r messageReader) inner(d *jsontext.Decoder, m proto.Message) error {
	if !hasProtobufJSON(reflect.TypeOf(m)) {
		return errors.ErrUnsupported // package json goes on as usual
	}
	text, err := d.ReadValue()
	if err != nil {
		return err
	}
	proto.Reset(m) // its key may come twice
	if err := r.message(text, m); err != nil {
		return &innerError{err, d.InputOffset()}
	}
	return nil
}

// fieldAt returns the path of the value that ends at an offset, as in Lines.0.Price.
func fieldAt(text []byte, end int64) string {
	d := jsontext.NewDecoder(bytes.NewReader(text), readOptions(false))
	for d.InputOffset() < end {
		if _, err := d.ReadToken(); err != nil {
			break
		}
	}
	return strings.ReplaceAll(strings.TrimPrefix(string(d.StackPointer()), "/"), "/", ".")
}
