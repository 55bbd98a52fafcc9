package table

import (
	"encoding/binary"
	"math/bits"
)

// filter is a Bloom filter in which all bits of a key are in one word. With filterBits for each key, it passes about 2% of the keys that are not there.
type filter []byte

const filterBits = 10

func newFilter(keys int) filter { return make(filter, (keys*filterBits/64+1)*8) }

func (f filter) probe(hash uint64) (word []byte, mask uint64) {
	h := (hash >> 16) * 0x9E3779B97F4A7C15 // the lowest bits have chosen the vnode
	return f[8*scale(hash, len(f)/8):], 1<<(h>>58) | 1<<(h>>52&63) | 1<<(h>>46&63) | 1<<(h>>40&63) | 1<<(h>>34&63)
}

func (f filter) add(hash uint64) {
	word, mask := f.probe(hash)
	binary.LittleEndian.PutUint64(word, binary.LittleEndian.Uint64(word)|mask)
}

// passes reports whether a key may be there. A filter that is not loaded passes all.
func (f filter) passes(hash uint64) bool {
	if f == nil {
		return true
	}
	word, mask := f.probe(hash)
	return binary.LittleEndian.Uint64(word)&mask == mask
}

// scale maps hashes to the numbers below n, in their order.
func scale(hash uint64, n int) int {
	high, _ := bits.Mul64(hash, uint64(n))
	return int(high)
}
