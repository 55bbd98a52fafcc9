package protovalue

import (
	"bytes"
	"encoding/hex"
	"errors"
	"fmt"
	"reflect"
	"unicode/utf16"
	"unicode/utf8"

	"github.com/sheaf-go/sheaf/internal/codec/fixedzone"
)

// ToJSON encodes a message by protobuf's mapping to JSON, and all else with package json. A message inside
// another value gets that mapping too.
func ToJSON[T any](v T) ([]byte, error) {
	if !Is[T]() {
		return marshal(&v)
	}
	return writeMessage(messageIn(&v))
}

// FromJSON decodes what [ToJSON] wrote. It ignores fields that T lacks. It refuses null, an object without any field of T, and what
// [CheckUnicode] or [CheckNumbers] refuses.
func FromJSON[T any](text []byte) (v T, err error) {
	if err := check(text); err != nil {
		return v, err
	}
	if Is[T]() {
		m := emptyIn(&v)
		return v, jsonReader{}.wholeMessage(text, m)
	}
	if err := (jsonReader{}).unmarshal(text, &v); err != nil {
		return v, err
	}
	fixedzone.Apply(reflect.ValueOf(&v))
	NameZeros(text, &v)
	return v, checkKeys(text, reflect.ValueOf(&v))
}

// FromStrictJSON is [FromJSON], except that it refuses each field that T lacks, and always accepts an empty object.
func FromStrictJSON[T any](text []byte) (v T, err error) {
	if !Is[T]() {
		err = ReadStrictJSON(text, &v)
	} else if err = check(text); err == nil {
		err = jsonReader{strict: true}.wholeMessage(text, emptyIn(&v))
	}
	return v, err
}

// ReadStrictJSON is [FromStrictJSON] for a pointer to a zero value that is no message.
func ReadStrictJSON(text []byte, pointer any) error {
	if err := check(text); err != nil {
		return err
	}
	defer fixedzone.Apply(reflect.ValueOf(pointer))
	if err := (jsonReader{strict: true}).unmarshal(text, pointer); err != nil {
		return err
	}
	NameZeros(text, pointer)
	return nil
}

var (
	errNull = errors.New("it is empty or null")
	errUTF8 = errors.New("the text is not UTF-8: encode it as UTF-8")
)

// check refuses the texts that package json would turn into a wrong value without an error, or read for long.
func check(text []byte) error {
	if text = bytes.TrimSpace(text); len(text) == 0 || string(text) == "null" {
		return errNull
	}
	if err := CheckNumbers(text); err != nil {
		return err
	}
	return CheckUnicode(text)
}

// CheckUnicode refuses JSON that is not UTF-8, or that escapes half of a surrogate pair. Package json replaces both with U+FFFD, so
// different keys would become one.
func CheckUnicode(text []byte) error {
	if !utf8.Valid(text) {
		return errUTF8
	}
	const size = len(`\u0000`)
	for {
		i := bytes.IndexByte(text, '\\')
		if i < 0 {
			return nil
		}
		text = text[i:]
		switch first := escaped(text); {
		case !utf16.IsSurrogate(first):
			text = text[min(2, len(text)):]
		case utf16.DecodeRune(first, escaped(text[size:])) == utf8.RuneError:
			return fmt.Errorf("%s is half of a surrogate pair: write the whole character", text[:size])
		default:
			text = text[2*size:]
		}
	}
}

// escaped returns the code of the escape \uXXXX at the start of a text; 0 if there is none.
func escaped(text []byte) rune {
	var code [2]byte
	if len(text) < 6 || text[0] != '\\' || text[1] != 'u' {
		return 0
	}
	if _, err := hex.Decode(code[:], text[2:6]); err != nil {
		return 0
	}
	return rune(code[0])<<8 | rune(code[1])
}
