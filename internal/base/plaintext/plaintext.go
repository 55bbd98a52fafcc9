// Package plaintext turns the bytes of a file or a body into text, with [unicode.BOMOverride]. A byte
// order mark says whether they are UTF-8 or UTF-16. Without one they stay as they are.
//
// Nothing is guessed, and no character is replaced in silence: [Decoder.Check] says why a piece of the
// result is no text.
package plaintext

import (
	"bytes"
	"errors"
	"unicode/utf8"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// These errors say why bytes are no text.
var (
	ErrNotUTF8   = errors.New("the text is not UTF-8: save it as UTF-8")
	ErrSurrogate = errors.New("the text has half of a surrogate pair, or U+FFFD in its place: export it again")
	ErrZeroBytes = errors.New("the text has zero bytes, as UTF-16 without a byte order mark has: save it as UTF-8")
)

// Decoder is the [transform.Transformer] of one stream.
type Decoder struct {
	override  transform.Transformer
	marked    bool
	converted bool
}

// NewDecoder returns a decoder for the start of a stream.
func NewDecoder() *Decoder {
	// The decoder of UTF-8 would replace bad bytes, so that different keys became one.
	return &Decoder{override: unicode.BOMOverride(transform.Nop)}
}

// Transform implements [transform.Transformer].
func (d *Decoder) Transform(dst, src []byte, atEOF bool) (nDst, nSrc int, err error) {
	nDst, nSrc, err = d.override.Transform(dst, src, atEOF)
	// The library does not tell what it has chosen. Of UTF-8, it only drops the mark.
	dropped, copied := bytes.CutSuffix(src[:nSrc], dst[:nDst])
	d.converted = d.converted || !copied || !utf8.Valid(dropped)
	d.marked = d.marked || len(dropped) > 0
	return nDst, nSrc, err
}

// Reset implements [transform.Transformer].
func (d *Decoder) Reset() { *d = *NewDecoder() }

// Marked reports whether the text so far came after a byte order mark.
func (d *Decoder) Marked() bool { return d.marked }

// Converted reports whether the text so far came from UTF-16.
func (d *Decoder) Converted() bool { return d.converted }

// Replaced reports whether a piece of the result has the character that stands for bad UTF-16.
func (d *Decoder) Replaced(text []byte) bool {
	return d.converted && bytes.Contains(text, []byte("\ufffd"))
}

// Check returns why a line of the result, or all of it, is no text; nil if it is.
func (d *Decoder) Check(text []byte) error {
	switch {
	case bytes.IndexByte(text[:min(len(text), 2)], 0) >= 0: // later in a line, one may separate fields
		return ErrZeroBytes
	case !utf8.Valid(text):
		return ErrNotUTF8
	case d.Replaced(text):
		return ErrSurrogate
	}
	return nil
}

// Decode returns the text of a whole file or body. With the error of [Decoder.Check] it returns the
// result too.
func Decode(data []byte) ([]byte, error) {
	d := NewDecoder()
	text, _, err := transform.Bytes(d, data)
	if err != nil {
		return nil, err
	}
	return text, d.Check(text)
}
