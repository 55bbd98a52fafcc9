//nolint:unused // package wire reaches all this through hidden.Of
package backend

import (
	"encoding/binary"
	"fmt"

	"google.golang.org/protobuf/proto"

	"github.com/sheaf-go/sheaf/internal/base/hidden"
)

// plainField lets the engine reach the [plainForm] of a [RecordWire].
type plainField = hidden.Value[plainForm]

// plainForm encodes records without compression, so that one differs from the next in few bytes: the
// record's digest, then its number, the size of its object and its format in 8 bytes each, and its body.
type plainForm struct{}

const plainHead = len(Digest{}) + 3*8

// Encode returns the plain form of a record that the ledger has returned or created.
func (plainForm) Encode(r *Record) ([]byte, error) {
	data := append([]byte{}, r.digest[:]...)
	data = binary.LittleEndian.AppendUint64(data, r.Seq)
	data = binary.LittleEndian.AppendUint64(data, uint64(r.size))
	data = binary.LittleEndian.AppendUint64(data, uint64(r.format()))
	return proto.MarshalOptions{Deterministic: true}.MarshalAppend(data, packRecord(r))
}

// Decode reads a plain form.
func (plainForm) Decode(data []byte) (*Record, error) {
	if len(data) < plainHead {
		return nil, fmt.Errorf("read a record: %d bytes", len(data))
	}
	numbers := data[len(Digest{}):]
	seq, format := binary.LittleEndian.Uint64(numbers), binary.LittleEndian.Uint64(numbers[16:])
	if format < ledgerFormat || format > newestFormat {
		return nil, &FormatError{Object: recordKey(seq), Version: uint32(format), Supported: newestFormat}
	}
	r, err := decodeBody(seq, data[plainHead:], uint32(format))
	if err != nil {
		return nil, err
	}
	r.digest = Digest(data)
	r.size = int64(binary.LittleEndian.Uint64(numbers[8:]))
	return r, nil
}

// MaxSize returns the most bytes of a plain form.
func (plainForm) MaxSize() int { return plainHead + maxRecord }
