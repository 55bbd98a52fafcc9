package protovalue

import (
	"encoding/json"
	"encoding/json/jsontext"
	"errors"
	"fmt"
	"unicode/utf8"
)

var errUTF8 = errors.New("the text is not UTF-8: encode it as UTF-8")

// CheckUnicode refuses JSON that is not UTF-8, or that escapes half of a surrogate pair. It leaves all
// other faults to the reader of the text.
func CheckUnicode(text []byte) error {
	if !utf8.Valid(text) {
		return errUTF8
	}

	// Half of a pair is all that the one call refuses and the other accepts.
	_, err := jsontext.AppendFormat(nil, text, jsontext.AllowDuplicateNames(true))
	if bad, is := errors.AsType[*jsontext.SyntacticError](err); is && json.Valid(text) {
		return fmt.Errorf("%.6s is half of a surrogate pair: write the whole character", text[bad.ByteOffset:])
	}
	return nil
}
