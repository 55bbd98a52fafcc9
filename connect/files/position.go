package files

import "github.com/zeebo/xxh3"

// position is the number of a row and a checksum of all rows up to it; doc.go has the bits.
type position uint64

const (
	rowShift  = 26
	spareBits = 2
	spareMask = 1<<spareBits - 1
	maxRows   = 1<<(64-rowShift) - 1
)

func (p position) rows() uint64 { return uint64(p) >> rowShift }

// next returns the position of the row after p. A sum keeps a difference for ever, where a chain of short hashes would lose it in time.
func (p position) next(row []byte) position {
	n := p.rows() + 1
	sum := uint64(p) + xxh3.HashSeed(row, n)<<spareBits
	return position(n<<rowShift | sum&(1<<rowShift-1))
}
