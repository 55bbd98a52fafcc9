package table

import (
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"math"
)

// Never is later than every wake-up.
const Never = math.MaxInt64

// ErrDamaged says that bytes are not those that were written.
var ErrDamaged = errors.New("a part of a table does not match its checksum")

var errMalformed = errors.New("malformed table")

// Head describes a table. It is stored as [binary.Append] encodes it.
type Head struct {
	Size, Entries int64 // of the delta, with its receipts
	Keys          int32 // about the keys of the whole vnode
	Pages         int32 // of collections, among those; up to format 8 it is 0, as the upper half of Keys
	Soonest       int64 // no wake-up is earlier

	Blocks, Receipts, Filter, Index int64 // stored bytes of the parts

	ReceiptsSum, FilterSum uint64
	IndexSum               [sha256.Size]byte
}

const (
	skippedMagic  = 0x184D2A50
	skippedHeader = 8
	indexEntry    = 28
)

// Stored returns the number of bytes of the table.
func (h *Head) Stored() int64 { return h.Blocks + h.Receipts + skippedHeader + h.Filter + h.Index }

// Fits reports whether the head can be that of a table with these sizes.
func (h *Head) Fits(stored, size, entries int) bool {
	return min(h.Keys, h.Pages) >= 0 && min(h.Blocks, h.Receipts, h.Index) >= 0 &&
		max(h.Blocks, h.Receipts, h.Filter, h.Index) <= int64(stored) && h.Stored() == int64(stored) &&
		h.Size == int64(size) && h.Entries == int64(entries) && entries > 0 && h.Filter > 0 && h.Filter%8 == 0 && h.Index%indexEntry == 0
}

// Range is a part of a table.
type Range struct{ Offset, Size int64 }

func (h *Head) filterRange() Range { return Range{h.Stored() - h.Index - h.Filter, h.Filter} }

// Place says where a table is in the store.
type Place struct {
	Head
	Object string
	Offset int64
}

// Restoring says how a restore treats chains that may be larger than memory.
type Restoring struct {
	Frugal  bool // large slices are read one after another
	Shallow bool // of the tables at the bottom of a chain, only the receipts are read
}

// index is the stored index of a table.
type index []byte

func (x index) blocks() int         { return len(x) / indexEntry }
func (x index) first(i int) uint64  { return binary.LittleEndian.Uint64(x[i*indexEntry:]) }
func (x index) sum(i int) uint64    { return binary.LittleEndian.Uint64(x[i*indexEntry+8:]) }
func (x index) soonest(i int) int64 { return int64(binary.LittleEndian.Uint64(x[i*indexEntry+16:])) }

func (x index) end(i int) int64 {
	if i < 0 {
		return 0
	}
	return int64(binary.LittleEndian.Uint32(x[i*indexEntry+24:]))
}

// span returns the bytes of the blocks from first to last.
func (x index) span(first, last int) Range {
	return Range{x.end(first - 1), x.end(last) - x.end(first-1)}
}

// tiles reports whether the blocks follow each other and have so many bytes.
func (x index) tiles(size int64) bool {
	for i := range x.blocks() {
		if x.end(i) <= x.end(i-1) || i > 0 && x.first(i) <= x.first(i-1) {
			return false
		}
	}
	return x.end(x.blocks()-1) == size
}

// blockOf returns the block in which a hash would be; -1 if that is before the first.
func (x index) blockOf(hash uint64) int {
	i := scale(hash, x.blocks()) // hashes are even, so this is near
	for i+1 < x.blocks() && x.first(i+1) <= hash {
		i++
	}
	for i >= 0 && (i == x.blocks() || x.first(i) > hash) {
		i--
	}
	return i
}
