package vnode

import (
	"encoding/binary"
	"errors"

	"github.com/sheaf-go/sheaf/internal/base/varint"
)

// ErrDelta is returned for bytes that are not a valid delta.
var ErrDelta = errors.New("malformed delta")

// Entry is one key of a delta; the package documentation describes its bytes. Key and Value alias the delta.
type Entry struct {
	Key     []byte
	Value   []byte // nil when Deleted
	Deleted bool
	Wake    Millis // time of the key's wake-up; 0 if it has none
	Receipt bool   // the entry is no key of the app, but the outcome of a request that counts once
}

// Flags in the head of an entry. No key is as long.
const (
	waking    = 1 << 20 // the key has a wake-up
	receipted = 1 << 21
)

// AppendEntry appends e to a delta.
func AppendEntry(delta []byte, e Entry) []byte {
	head := uint64(len(e.Key)) << 1
	if e.Receipt {
		head |= receipted
	}
	if e.Deleted {
		head |= 1
	} else if e.Wake != 0 {
		head |= waking
	}
	delta = append(binary.AppendUvarint(delta, head), e.Key...)
	if e.Deleted {
		return delta
	}
	if e.Wake != 0 {
		delta = binary.AppendVarint(delta, int64(e.Wake))
	}
	return varint.AppendText(delta, e.Value)
}

// NextEntry reads the first entry of a delta and returns the rest.
func NextEntry(delta []byte) (e Entry, rest []byte, err error) {
	head, n := binary.Uvarint(delta)
	wakes := head&waking != 0
	e.Receipt = head&receipted != 0
	head &^= waking | receipted
	if n <= 0 || head>>1 > uint64(len(delta)-n) {
		return Entry{}, nil, ErrDelta
	}
	delta = delta[n:]
	e.Key, delta = delta[:head>>1:head>>1], delta[head>>1:]
	if head&1 == 1 {
		e.Deleted = true
		return e, delta, nil
	}
	if wakes {
		at, n := binary.Varint(delta)
		if n <= 0 {
			return Entry{}, nil, ErrDelta
		}
		e.Wake, delta = Millis(at), delta[n:]
	}
	size, n := binary.Uvarint(delta)
	if n <= 0 || size > uint64(len(delta)-n) {
		return Entry{}, nil, ErrDelta
	}
	delta = delta[n:]
	e.Value = delta[:size:size]
	return e, delta[size:], nil
}
