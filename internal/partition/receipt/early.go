package receipt

import (
	"encoding/binary"
	"slices"
	"sort"

	"github.com/sheaf-go/sheaf/internal/journal/early"
)

// noExpiry marks the receipt of an early copy. No clock ends it, since an outage of any length may lie
// between that copy and the sealed one.
const noExpiry = 1 << 62

// CopyKey is the key of the receipt of an early copy.
type CopyKey [keyLen]byte

// KeyOfCopy returns the key for a command to an entity with a hash.
func KeyOfCopy(hash uint64, s early.Stamp) (k CopyKey) {
	binary.LittleEndian.PutUint64(k[:], hash)
	binary.LittleEndian.PutUint64(k[8:], s.Stream)
	binary.LittleEndian.PutUint64(k[16:], s.Serial)
	return k
}

// AddCopy keeps the receipt of an early copy, for the capture with a mark.
func (b *Book) AddCopy(k CopyKey, mark uint64) {
	var e [kindAt + 1]byte
	copy(e[:], k[:])
	binary.LittleEndian.PutUint64(e[keyLen:], noExpiry)
	b.put(entry(e[:]), mark)
}

// HasCopy reports whether the early copy of a command has had its turn.
func (b *Book) HasCopy(k CopyKey) bool {
	_, has := b.byKey[string(k[:])]
	return has
}

// ForgetCopies drops the receipts of early copies up to a mark.
func (b *Book) ForgetCopies(mark uint64) {
	from := sort.Search(len(b.list), func(i int) bool { return b.list[i].mark >= b.copiesFrom })
	kept := slices.DeleteFunc(b.list[from:], func(r marked) bool {
		if r.mark > mark || r.expires() != noExpiry {
			return false
		}
		b.count(r.entry, -1)
		delete(b.byKey, r.key())
		return true
	})
	b.list = b.list[:from+len(kept)]
	b.copiesFrom = mark + 1
}
