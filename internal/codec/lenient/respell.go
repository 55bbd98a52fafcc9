package lenient

import (
	"bytes"
	"encoding/json"
	"encoding/json/jsontext"
	jsonv2 "encoding/json/v2"
	"reflect"
	"slices"
)

// Package json can ignore _ and - in keys. But it would then fill ID from _id, and let order_id overwrite
// OrderID. Nor does it know spaces or former names. So it gets each key in the spelling of its field.

// edit replaces some bytes of a line.
type edit struct {
	from, to int
	text     string
}

// respeller records how to write a line so that package json reads it as CSV would.
type respeller struct {
	root  *shape
	edits []edit
}

// editsFor returns the edits of a line in their order; none if it is no JSON, which its reader then reports.
func editsFor(line []byte, s *shape) []edit {
	r := respeller{root: s}
	if s == nil || jsonv2.Unmarshal(line, &r, jsontext.AllowDuplicateNames(true)) != nil {
		return nil
	}
	slices.SortFunc(r.edits, func(a, b edit) int { return a.from - b.from })
	return r.edits
}

// UnmarshalJSONFrom passes the whole line.
func (r *respeller) UnmarshalJSONFrom(d *jsontext.Decoder) error { return r.value(d, r.root) }

// value passes the next value.
func (r *respeller) value(d *jsontext.Decoder, s *shape) error {
	switch kind := d.PeekKind(); {
	case s != nil && kind == '{':
		return r.object(d, s)
	case s != nil && kind == '[':
		return r.list(d, s.items)
	}
	token, err := d.ReadValue()
	if err != nil || s == nil {
		return err
	}
	if text := respelled(s, token); text != "" {
		r.edits = append(r.edits, editOf(d, token, text))
	}
	return nil
}

// editOf replaces the token that was read last.
func editOf(d *jsontext.Decoder, token []byte, text string) edit {
	end := int(d.InputOffset())
	return edit{end - len(token), end, text}
}

func (r *respeller) list(d *jsontext.Decoder, items *shape) error {
	if _, err := d.ReadToken(); err != nil {
		return err
	}
	for d.PeekKind() != ']' {
		if err := r.value(d, items); err != nil {
			return err
		}
	}
	_, err := d.ReadToken()
	return err
}

// object respells order_id as OrderID, unless the object has that key too.
func (r *respeller) object(d *jsontext.Decoder, s *shape) error {
	if _, err := d.ReadToken(); err != nil {
		return err
	}
	given := make([]*member, 0, 16) // on the stack
	loose := map[*member]edit{}
	for d.PeekKind() != '}' {
		key, err := d.ReadValue()
		if err != nil {
			return err
		}
		inner := s.items
		if m, exact := s.member(unquoted(key)); m != nil {
			inner = m.shape
			if exact {
				given = append(given, m)
			} else {
				loose[m] = editOf(d, key, m.key)
			}
		}
		if err := r.value(d, inner); err != nil {
			return err
		}
	}
	for m, e := range loose {
		_, isSpelled := loose[m.now]
		hasPresentName := isSpelled || slices.Contains(given, m.now) // which wins over a former one
		if !hasPresentName && !slices.Contains(given, m) {
			r.edits = append(r.edits, e)
		}
	}
	_, err := d.ReadToken()
	return err
}

// unquoted returns the text of a valid string, and any other token as it is.
func unquoted(token []byte) []byte {
	switch {
	case token[0] != '"':
		return token
	case bytes.IndexByte(token, '\\') < 0:
		return token[1 : len(token)-1]
	}
	text, _ := jsontext.AppendUnquote(nil, token) // the decoder has checked it
	return text
}

// respelled returns another spelling of a string, number or word; empty to keep it.
func respelled(s *shape, token []byte) string {
	switch quoted := token[0] == '"'; {
	case s.kind == reflect.String, s.kind == reflect.Slice, s.kind == reflect.Interface:
	case s.optional && string(token) == `""`:
		return "null"
	case s.kind == reflect.Bool && string(token) == "0":
		return "false"
	case s.kind == reflect.Bool && string(token) == "1":
		return "true"
	case s.kind < reflect.Int || s.kind > reflect.Float64:
	case quoted && isNumber(unquoted(token)): // as exports write integers of 64 bits, and decimals
		return string(unquoted(token))
	case !quoted && s.kind <= reflect.Uint64 && bytes.ContainsAny(token, "eE"):
		return WithoutExponent(string(token))
	}
	return ""
}

func isNumber(text []byte) bool {
	return len(text) > 0 && (text[0] == '-' || '0' <= text[0] && text[0] <= '9') && json.Valid(text)
}

// edited returns a line with its edits.
func edited(line []byte, edits []edit) []byte {
	if len(edits) == 0 {
		return line
	}
	text, at := make([]byte, 0, len(line)), 0
	for _, e := range edits {
		text = append(text, line[at:e.from]...)
		text = append(text, e.text...)
		at = e.to
	}
	return append(text, line[at:]...)
}

// originalColumn turns a column of an edited line into one of the original.
func originalColumn(column int, edits []edit) int {
	for _, e := range edits {
		if column > e.from {
			column = max(e.from+1, column-len(e.text)+e.to-e.from)
		}
	}
	return column
}
