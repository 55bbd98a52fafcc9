package table

import (
	"encoding/binary"
	"slices"

	"github.com/zeebo/xxh3"
)

// The frames are not compressed, since that would take several times as long as the read of a block. Each is a single segment with one raw block (RFC 8878).
const (
	frameMagic  = 0xFD2FB528
	frameFlags  = 0xA0 // a single segment, whose size follows in 4 bytes
	frameHeader = 12
	maxFrame    = 128 << 10
)

func appendFrames(out, content []byte) []byte {
	for part := range slices.Chunk(content, maxFrame) {
		n := len(part)
		out = binary.LittleEndian.AppendUint32(append(binary.LittleEndian.AppendUint32(out, frameMagic), frameFlags), uint32(n))
		out = append(append(out, byte(n<<3|1), byte(n>>5), byte(n>>13)), part...)
	}
	return out
}

// unframe checks a row of frames and returns their content, which may be a part of them.
func unframe(stored []byte, sum uint64) (content []byte, _ error) {
	if xxh3.Hash(stored) != sum {
		return nil, ErrDamaged
	}
	for len(stored) > frameHeader {
		end := min(len(stored), frameHeader+maxFrame)
		if content == nil {
			content = stored[frameHeader:end:end]
		} else {
			content = append(content, stored[frameHeader:end]...)
		}
		stored = stored[end:]
	}
	return content, nil
}

// ReceiptsRange returns where the receipts of a table are.
func (h *Head) ReceiptsRange() Range { return Range{h.Blocks, h.Receipts} }

// ReadReceipts returns the bytes at [Head.ReceiptsRange] as a delta.
func (h *Head) ReadReceipts(stored []byte) ([]byte, error) { return unframe(stored, h.ReceiptsSum) }
