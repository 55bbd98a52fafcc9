package files

import (
	"bytes"
	"errors"
	"unicode/utf8"

	"github.com/sheaf-go/sheaf/internal/base/plaintext"
)

// usesCharset reports whether the rows are in Format.Charset, which a byte order mark overrides.
func (d *Decoder[E]) usesCharset() bool { return d.format.Charset != nil && !d.text.decoder.Marked() }

// toUTF8 returns the text of a row, even with an error that says why it is not valid.
func (d *Decoder[E]) toUTF8(row []byte) (text []byte, err error) {
	if text = row; d.usesCharset() {
		text, err = d.format.Charset.NewDecoder().Bytes(row)
		if err != nil || bytes.ContainsRune(text, utf8.RuneError) {
			return text, errCharset
		}
		// Only the user can tell which is meant: NESCAFÉ® in Windows-1252 is valid UTF-8 too. All rows so
		// far are UTF-8, so a mark changes no position.
		if !d.notUTF8 && !isASCII(row) {
			return text, errAmbiguous
		}
	}
	switch err := d.text.decoder.Check(text); {
	case !errors.Is(err, plaintext.ErrNotUTF8):
		return text, err
	case d.text.decoder.Marked():
		return text, errMarked
	}
	return text, errEncoding
}

// isLeftToCells reports whether an error of toUTF8 is for the cells of a table to find. They name the
// column, and those that no field takes do no harm.
func (d *Decoder[E]) isLeftToCells(row []byte, err error) bool {
	ofCharset := errors.Is(err, errCharset) || errors.Is(err, errAmbiguous)
	return d.table != nil && !ofCharset && !d.text.decoder.Replaced(row)
}

func isASCII(text []byte) bool {
	return !bytes.ContainsFunc(text, func(r rune) bool { return r >= utf8.RuneSelf })
}
