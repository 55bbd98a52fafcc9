package backend

import (
	"encoding/binary"
	"fmt"
)

// RecordWire encodes existing records for other processes: 8 bytes with the sequence number, little-endian, and then
// the record's object. It is safe for concurrent use.
type RecordWire struct {
	plainField //nolint:unused // package wire reaches it

	codec *recordCodec
}

// NewRecordWire returns a RecordWire. It starts no goroutine and needs no Close.
func NewRecordWire() (*RecordWire, error) {
	codec, err := newRecordCodec()
	if err != nil {
		return nil, err
	}
	return &RecordWire{codec: codec}, nil
}

// Append appends the encoded record to b, without the segments that it carries. The receiver reads those from the store.
func (w *RecordWire) Append(b []byte, r *Record) ([]byte, error) { return w.append(b, r, nil) }

// AppendWhole is [RecordWire.Append] with those segments.
func (w *RecordWire) AppendWhole(b []byte, r *Record) ([]byte, error) {
	return w.append(b, r, r.carried)
}

func (w *RecordWire) append(b []byte, r *Record, carried []byte) ([]byte, error) {
	data, _, err := w.codec.encodeBare(r)
	if err != nil {
		return b, err
	}
	return append(binary.LittleEndian.AppendUint64(b, r.Seq), withCarried(data, carried)...), nil
}

// Decode reads an encoded record. A damaged object gives a [CorruptError], one of an unknown format a [FormatError].
func (w *RecordWire) Decode(data []byte) (*Record, error) {
	if len(data) < 8 {
		return nil, fmt.Errorf("read a record: %d bytes", len(data))
	}
	return w.codec.decode(binary.LittleEndian.Uint64(data), data[8:])
}
