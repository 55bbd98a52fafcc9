// Package varint writes unsigned varints and byte strings, and reads them from input that may be damaged.
package varint

import "encoding/binary"

// Reader reads a buffer. After the first failure nothing is left to read and every method returns zero, so callers check once, at the end.
type Reader struct {
	rest   []byte
	failed bool
}

// NewReader returns a reader of b. The byte strings that it returns are parts of b.
func NewReader(b []byte) Reader { return Reader{rest: b} }

// Len returns the number of unread bytes.
func (r *Reader) Len() int { return len(r.rest) }

// Failed reports whether a read or a check has failed.
func (r *Reader) Failed() bool { return r.failed }

// Done reports whether all input was read without a failure.
func (r *Reader) Done() bool { return !r.failed && len(r.rest) == 0 }

// Check fails the reader unless ok is true. It reports whether the reader is still intact.
func (r *Reader) Check(ok bool) bool {
	if !ok {
		r.rest, r.failed = nil, true
	}
	return !r.failed
}

// Uint reads an unsigned varint.
func (r *Reader) Uint() uint64 {
	x, n := binary.Uvarint(r.rest)
	if !r.Check(n > 0) {
		return 0
	}
	r.rest = r.rest[n:]
	return x
}

// UpTo reads an unsigned varint that is at most limit.
func (r *Reader) UpTo(limit uint64) uint64 {
	if x := r.Uint(); r.Check(x <= limit) {
		return x
	}
	return 0
}

// Count reads the number of items that follow, each of at least size bytes. So the result is safe to allocate for.
func (r *Reader) Count(size int) int {
	if n := r.Uint(); r.Check(n <= uint64(len(r.rest)/size)) {
		return int(n)
	}
	return 0
}

// Bytes reads n bytes.
func (r *Reader) Bytes(n int) []byte {
	if !r.Check(0 <= n && n <= len(r.rest)) {
		return nil
	}
	b := r.rest[:n:n]
	r.rest = r.rest[n:]
	return b
}

// Text reads a length, and then as many bytes.
func (r *Reader) Text() []byte {
	if len(r.rest) == 0 || r.rest[0] >= 0x80 || int(r.rest[0]) >= len(r.rest) { // long or malformed; nearly all texts are short
		return r.Bytes(r.Count(1))
	}
	end := 1 + int(r.rest[0])
	b := r.rest[1:end:end]
	r.rest = r.rest[end:]
	return b
}
