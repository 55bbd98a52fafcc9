package varint

import "unsafe"

// StringReader is a [Reader] of a string, which it does not copy. Nobody may change the bytes that it returns.
type StringReader struct {
	Reader
	all string
}

// NewStringReader returns a reader of s.
func NewStringReader(s string) StringReader {
	return StringReader{NewReader(unsafe.Slice(unsafe.StringData(s), len(s))), s}
}

// Part is [Reader.Text] as a part of the string, and so takes no memory of its own.
func (r *StringReader) Part() string {
	size := len(r.Text())
	if size == 0 {
		return "" // which keeps nothing alive
	}
	end := len(r.all) - r.Len()
	return r.all[end-size : end]
}
