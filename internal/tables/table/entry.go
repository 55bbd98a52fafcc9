package table

import (
	"bytes"
	"encoding/binary"
	"slices"
)

// Entry is an entry of a delta, as package vnode describes it. That package imports this one, which reads into an entry in place: a merge passes millions.
type Entry struct {
	Bytes      []byte // all of it
	Key, Value []byte
	Wake       int64 // 0 for none
	Deleted    bool
	Receipt    bool
	Kept       bool // only together with Receipt
}

// Flags in the head of an entry. No key is as long.
const (
	Waking    = 1 << 20 // the key has a wake-up
	Receipted = 1 << 21
	Kept      = 1 << 22
)

// Read reads the first entry of a delta, and returns the rest. The entry points into the delta,
// but an append to its key or value does not overwrite that.
func (e *Entry) Read(delta []byte) (rest []byte, _ error) {
	// The head has the flags and the size of the key.
	head, at := binary.Uvarint(delta)
	size := head &^ (Waking | Receipted | Kept) >> 1
	if at <= 0 || size > uint64(len(delta)-at) {
		return nil, errMalformed
	}
	e.Deleted = head&1 != 0
	e.Receipt = head&Receipted != 0
	e.Kept = head&Kept != 0
	e.Key = slices.Clip(delta[at : at+int(size)])
	at += int(size)

	// A tombstone ends here. Any other entry has its wake-up, if there is one, and its value.
	e.Value, e.Wake = nil, 0
	if !e.Deleted {
		var n int
		if head&Waking != 0 {
			e.Wake, n = binary.Varint(delta[at:])
			if n <= 0 {
				return nil, errMalformed
			}
			at += n
		}
		size, n = binary.Uvarint(delta[at:])
		if n <= 0 || size > uint64(len(delta)-at-n) {
			return nil, errMalformed
		}
		at += n
		e.Value = slices.Clip(delta[at : at+int(size)])
		at += int(size)
	}
	e.Bytes = delta[:at]
	return delta[at:], nil
}

// seek reads the entry of a key in a block, and reports whether there is one.
func (e *Entry) seek(block, key []byte) (found bool, err error) {
	for at := 0; at < len(block); {
		// Most entries are short and have no flag, and the first byte of their key differs.
		if head := int(block[at]); head&0x81 == 0 && head > 0 && at+head>>1+1 < len(block) && (head>>1 != len(key) || block[at+1] != key[0]) {
			if size := int(block[at+head>>1+1]); size < 0x80 {
				at += passAlike(block[at:], head>>1+1, head>>1+2+size, key)
				continue
			}
		}
		if _, err := e.Read(block[at:]); err != nil || bytes.Equal(e.Key, key) {
			return err == nil, err
		}
		at += len(e.Bytes)
	}
	return false, nil
}

// passAlike passes the first entry, and the next ones that have the same sizes and cannot have the key. It returns their bytes. With a known stride, the
// processor need not wait for one entry to find the next.
func passAlike(entries []byte, sizeAt, stride int, key []byte) int {
	at := stride
	if len(key) > 0 {
		head, size, first := entries[0], entries[sizeAt], key[0]
		for at+stride <= len(entries) && entries[at] == head && entries[at+sizeAt] == size && entries[at+1] != first {
			at += stride
		}
	}
	return at
}

// each calls yield for the entries of a delta, until that fails.
func each(delta []byte, yield func(*Entry) error) (err error) {
	var e Entry
	for len(delta) > 0 && err == nil {
		if delta, err = e.Read(delta); err == nil {
			err = yield(&e)
		}
	}
	return err
}

// Receipts returns the receipts of some deltas, as one.
func Receipts(deltas ...[]byte) (out []byte, _ error) {
	for _, delta := range deltas {
		err := each(delta, func(e *Entry) error {
			if e.Receipt {
				out = append(out, e.Bytes...)
			}
			return nil
		})
		if err != nil {
			return nil, err
		}
	}
	return out, nil
}

// Count returns the number of entries in some deltas, up to the first malformed one of each.
func Count(deltas ...[]byte) (n int) {
	for _, delta := range deltas {
		_ = each(delta, func(*Entry) error { n++; return nil }) // whoever loads the delta names the fault
	}
	return n
}
