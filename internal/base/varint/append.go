package varint

import "encoding/binary"

// AppendText appends a text after its length, as [Reader.Text] reads it.
func AppendText[T string | []byte](dst []byte, text T) []byte {
	return append(binary.AppendUvarint(dst, uint64(len(text))), text...)
}
