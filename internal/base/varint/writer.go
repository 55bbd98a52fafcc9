package varint

import (
	"encoding/binary"
	"slices"
)

// Writer appends what a [Reader] reads.
type Writer struct{ Buf []byte }

// Uint appends an unsigned varint.
func (w *Writer) Uint(x uint64) { w.Buf = binary.AppendUvarint(w.Buf, x) }

// Bytes appends bytes without their length.
func (w *Writer) Bytes(b []byte) { w.Buf = append(w.Buf, b...) }

// Text appends a length, and then the bytes.
func (w *Writer) Text(b []byte) {
	w.Uint(uint64(len(b)))
	w.Buf = append(w.Buf, b...)
}

// Str is Text for a string.
func (w *Writer) Str(s string) {
	w.Uint(uint64(len(s)))
	w.Buf = append(w.Buf, s...)
}

// AppendText appends a text after its length, as [Reader.Text] reads it.
func AppendText[T string | []byte](dst []byte, text T) []byte {
	return append(binary.AppendUvarint(dst, uint64(len(text))), text...)
}

// Fill replaces the placeholder b[at] by an unsigned varint. So a value can be encoded in place,
// although its length comes first. Most lengths take one byte; a longer one moves the bytes after it.
func Fill(b []byte, at int, x uint64) []byte {
	if x >= 0x80 {
		return fillLong(b, at, x)
	}
	b[at] = byte(x)
	return b
}

// fillLong is separate so that Fill is inlined.
func fillLong(b []byte, at int, x uint64) []byte {
	var long [binary.MaxVarintLen64]byte
	n := binary.PutUvarint(long[:], x)
	return slices.Replace(b, at, at+1, long[:n]...)
}
