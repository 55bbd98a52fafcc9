package mapping

import (
	"bytes"
	"encoding/hex"
	"encoding/json/jsontext"
	"errors"
	"fmt"
	"io"

	"google.golang.org/protobuf/encoding/protojson"

	"github.com/sheaf-go/sheaf/internal/codec"
	"github.com/sheaf-go/sheaf/internal/codec/protovalue"
)

// This file writes the values whose JSON comes from elsewhere.

// raw writes JSON of a user. What a database might refuse becomes a text, so nothing is lost.
func (w *jsonWriter) raw(text []byte) {
	if len(text) == 0 {
		w.write(null)
		return
	}
	if begin := len(w.out); !w.copyTokens(text) {
		w.out = w.out[:begin]
		w.text(string(text))
	}
}

// copyTokens copies one value of JSON without spaces, and escapes its texts. It reports whether it could.
func (w *jsonWriter) copyTokens(text []byte) bool {
	d := jsontext.NewDecoder(bytes.NewBuffer(text), jsontext.AllowDuplicateNames(true))
	for first := true; first || d.StackDepth() > 0; first = false {
		around, before := d.StackIndex(d.StackDepth())
		token, err := d.ReadToken()
		if err != nil || w.depth+d.StackDepth() > maxDepth {
			return false
		}
		switch kind := token.Kind(); {
		case before == 0 || kind == '}' || kind == ']':
		case around == '{' && before%2 == 1:
			w.write(":")
		default:
			w.write(",")
		}
		switch spelled := token.String(); {
		case token.Kind() == '"':
			w.text(spelled)
		case token.Kind() == '0' && !isNumber(spelled):
			return false
		default:
			w.write(spelled)
		}
	}
	_, err := d.ReadToken()
	return errors.Is(err, io.EOF)
}

// untyped writes a value of which nothing is known.
func (w *jsonWriter) untyped(o *codec.Outline, x codec.Item) {
	if x == nil {
		x = o.Zero
	}
	if b, is := x.Bytes(); is {
		w.out = AppendJSON(w.out, Bytes, b)
		return
	}
	if text, is := x.Text(); is {
		w.text(string(text))
		return
	}
	text, _, _, _ := codec.ToPlainJSON(x) // an absent value has none, and so is null
	w.raw(text)
}

func (w *jsonWriter) message(o *codec.Outline, wire []byte) {
	if o.Message == nil {
		w.out = AppendJSON(w.out, Bytes, wire)
		return
	}
	m := o.Message.New().Interface()
	w.need(protovalue.DecodePart(wire, m, false) == nil)
	text, err := protojson.MarshalOptions{AllowPartial: true, EmitDefaultValues: true, Resolver: o.Schema.Types}.Marshal(m)
	if err != nil { // as for an Any of an unknown type
		text = fmt.Appendf(nil, `{"$hex":%q}`, hex.EncodeToString(wire))
	}
	w.raw(text)
}

// appendWholeMessage appends the one column of a state or a row that is itself a message.
func appendWholeMessage(dst []any, o *codec.Outline, wire []byte) ([]any, error) {
	if protovalue.IsNil(wire) {
		return append(dst, nil), nil
	}
	var w jsonWriter
	w.message(o, wire)
	if w.failed {
		return dst, fmt.Errorf("read a message: %w", errOtherType)
	}
	return append(dst, string(w.out)), nil
}
