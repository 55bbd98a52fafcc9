package table

import (
	"crypto/sha256"
	"encoding/binary"

	"github.com/zeebo/xxh3"
)

// Resum makes the checksums of a table fit its bytes.
func Resum(h *Head, stored []byte) {
	x, f := index(stored[h.Stored()-h.Index:]), h.filterRange()
	for i := 0; i < x.blocks() && x.tiles(h.Blocks); i++ {
		binary.LittleEndian.PutUint64(x[i*indexEntry+8:], xxh3.Hash(stored[x.end(i-1):x.end(i)]))
	}
	h.FilterSum, h.IndexSum = xxh3.Hash(stored[f.Offset:][:f.Size]), sha256.Sum256(x)
}
