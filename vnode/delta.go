package vnode

import (
	"encoding/binary"
	"errors"

	"github.com/sheaf-go/sheaf/internal/base/varint"
	"github.com/sheaf-go/sheaf/internal/tables/table"
)

// ErrDelta is returned for bytes that are not a valid delta.
var ErrDelta = errors.New("malformed delta")

// Entry is one key of a delta; the package documentation describes its bytes. Key and Value alias the delta.
type Entry struct {
	Key     []byte
	Value   []byte // nil when Deleted
	Deleted bool
	Wake    Millis // time of the key's wake-up; 0 if it has none
	Receipt bool   // the entry is no key of the app, but the outcome of a request that counts once, or else kept work
	Kept    bool   // with Receipt: it is an event or a timer that waits for a fix, or a dead letter
}

// AppendEntry appends e to a delta.
func AppendEntry(delta []byte, e Entry) []byte {
	head := uint64(len(e.Key)) << 1
	if e.Receipt {
		head |= table.Receipted
	}
	if e.Kept {
		head |= table.Kept
	}
	if e.Deleted {
		head |= 1
	} else if e.Wake != 0 {
		head |= table.Waking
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
	// Loops over many entries call Read themselves: the copy costs as much as the parsing.
	var in table.Entry
	rest, err = in.Read(delta)
	if err != nil {
		return Entry{}, nil, ErrDelta
	}
	return Entry{
		Key: in.Key, Value: in.Value, Deleted: in.Deleted, Wake: Millis(in.Wake),
		Receipt: in.Receipt, Kept: in.Kept,
	}, rest, nil
}
