package layout

import (
	"bytes"
	"fmt"
	"hash/crc32"
)

// Hint is the key of a text with the numbers of a recent record and of its floor.
const Hint = Ledger + "head"

// EncodeHint returns the text of the [Hint].
func EncodeHint(record, floor uint64) []byte {
	text := fmt.Appendf(nil, "%020d %d", record, floor)
	return fmt.Appendf(text, " %08x\n", crc32.ChecksumIEEE(text))
}

// DecodeHint returns the numbers in the text of the [Hint]; zeros if that is damaged.
func DecodeHint(text []byte) (record, floor uint64) {
	if _, err := fmt.Sscanf(string(text), "%d %d", &record, &floor); err != nil || !bytes.Equal(text, EncodeHint(record, floor)) {
		return 0, 0
	}
	return record, floor
}
