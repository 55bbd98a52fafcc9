package receipt

// A book forgets no receipt early, so it refuses new ids when it is full. One key may fill it, but must not
// shut the others out. So beyond its limit a book has a reserve, which only keys with few receipts may use.

// Bounds of a book, in bytes.
const (
	MaxBytes   = 64 << 20
	WarnsFrom  = MaxBytes / 4 * 3
	reserve    = 16 << 20
	smallShare = 2 << 20 // of one key
)

// Bytes returns the memory of the receipts.
func (b *Book) Bytes() int { return b.bytes }

func (b *Book) hasRoomFor(t Ticket) bool {
	return b.bytes < MaxBytes || b.bytes < MaxBytes+reserve && b.shareOf(t) < smallShare
}

// IsCrowdedBy reports whether the book is nearly full, and the key of a ticket has a large part in that.
func (b *Book) IsCrowdedBy(t Ticket) bool { return b.bytes >= WarnsFrom && b.shareOf(t) >= b.bytes/8 }

// shareOf returns the bytes of the receipts of a ticket's key. Only a crowded book pays for counting them.
func (b *Book) shareOf(t Ticket) int {
	if b.shares == nil {
		b.shares = map[uint64]int{}
		for _, r := range b.list {
			b.shares[r.hash()] += r.size()
		}
	}
	return b.shares[uint64(number(t.key()))]
}

// count follows the addition of a receipt with +1, and its removal with -1.
func (b *Book) count(e entry, sign int) {
	b.bytes += sign * e.size()
	if b.shares != nil {
		b.shares[e.hash()] += sign * e.size()
	}
}

func (e entry) size() int    { return len(e) + overhead }
func (e entry) hash() uint64 { return uint64(number(e.key())) }
