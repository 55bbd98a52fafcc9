package quickjson

import (
	"bytes"
	"reflect"
	"strconv"
	"sync/atomic"
	"unsafe"
)

// flat reads and writes a struct of strings, booleans and signed integers of 64 bits. It knows
// only the text that encoding/json writes: all fields in their order, no spaces, and ASCII without
// escapes. It gives up on anything else.
type flat struct {
	fields []flatField
	rest   atomic.Int32 // texts that decode is not to try
}

type flatField struct {
	front  string // the text before the value
	offset uintptr
	kind   reflect.Kind // String, Bool or Int64
}

// restAfterMiss keeps a source that writes another form from having each text read twice.
const restAfterMiss = 16

// literal reports whether JSON has a string as it is. The library is quicker for long ones.
func literal[T string | []byte](s T) bool {
	const longest = 64
	if len(s) > longest {
		return false
	}
	for i := range len(s) {
		if c := s[i]; c < ' ' || c > '~' || c == '"' || c == '\\' || c == '<' || c == '>' || c == '&' {
			return false
		}
	}
	return true
}

// encode returns the text of the struct at an address; nil if it gives up.
func (all *flat) encode(at unsafe.Pointer) []byte {
	text := make([]byte, 0, 256) // on the stack
	for i := range all.fields {
		f := &all.fields[i]
		text = append(text, f.front...)
		switch value := unsafe.Add(at, f.offset); f.kind {
		case reflect.String:
			if !literal(*(*string)(value)) {
				return nil
			}
			text = append(text, '"')
			text = append(text, *(*string)(value)...)
			text = append(text, '"')
		case reflect.Bool:
			text = strconv.AppendBool(text, *(*bool)(value))
		default:
			text = strconv.AppendInt(text, *(*int64)(value), 10)
		}
	}
	text = append(text, '}')
	own := make([]byte, len(text))
	copy(own, text)
	return own
}

// decode is read, except for some time after that has given up.
func (all *flat) decode(text []byte, at unsafe.Pointer) bool {
	if all.rest.Load() > 0 {
		all.rest.Add(-1)
		return false
	}
	if !all.read(text, at) {
		all.rest.Store(restAfterMiss)
		return false
	}
	return true
}

// read reports whether it has set the whole struct at an address.
func (all *flat) read(text []byte, at unsafe.Pointer) bool {
	for i := range all.fields {
		f := &all.fields[i]
		if !begins(text, f.front) {
			return false
		}
		text = text[len(f.front):]
		switch value := unsafe.Add(at, f.offset); f.kind {
		case reflect.String:
			*(*string)(value), text = cutString(text)
		case reflect.Bool:
			*(*bool)(value), text = cutBool(text)
		default:
			*(*int64)(value), text = cutInteger(text)
		}
	}
	return string(text) == "}"
}

func begins(text []byte, with string) bool {
	return len(text) >= len(with) && string(text[:len(with)]) == with
}

// The functions below give up by returning no rest: a comma or a brace must follow each value.

func cutString(text []byte) (value string, rest []byte) {
	if !begins(text, `"`) {
		return "", nil
	}
	text = text[1:]
	end := bytes.IndexByte(text, '"')
	if end < 0 || !literal(text[:end]) {
		return "", nil
	}
	return string(text[:end]), text[end+1:]
}

func cutBool(text []byte) (value bool, rest []byte) {
	switch {
	case begins(text, "true"):
		return true, text[len("true"):]
	case begins(text, "false"):
		return false, text[len("false"):]
	}
	return false, nil
}

func cutInteger(text []byte) (value int64, rest []byte) {
	const maxDigits = 19 // a number with so many that is too large wraps around to a negative one
	sign := int64(1)
	if begins(text, "-") {
		sign, text = -1, text[1:]
	}
	n := 0
	for ; n < len(text) && text[n]-'0' <= 9; n++ {
		value = 10*value + int64(text[n]-'0')
	}
	if n == 0 || n > maxDigits || value < 0 || n > 1 && text[0] == '0' {
		return 0, nil
	}
	return sign * value, text[n:]
}
