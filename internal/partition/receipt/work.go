package receipt

import "encoding/binary"

// Work returns the name of a request that is about to have its turn. The ids of its calls follow from it.
//
// The name has only what a restore brings back. So a request that the restore has lost gets the same name
// again, unless a period has ended between the seals before its two turns.
//
// But no two turns that a store keeps get the same name, or a service would take the second for a repeat.
// Each leaves a receipt that stays for a whole period. While that is here, the name has the time until which
// it stays, and that rises with each turn. It is swept only after a seal in a later period.
func (b *Book) Work(t Ticket) string {
	var before int64
	if e, known := b.byKey[t.key()]; known {
		before = e.stays()
	}
	keep := max(t.keep(), 1)

	var room [keyLen + 8 + 3*binary.MaxVarintLen64]byte
	name := append(room[:0], t.key()...)
	name = append(name, t.content()...)
	name = binary.AppendVarint(name, keep)
	name = binary.AppendVarint(name, b.clock.Sealed/keep) // a restore would not bring the time of the turn back
	name = binary.AppendVarint(name, before)
	return string(name)
}

// staysUntil returns for how long the book must keep the receipt of a ticket, for the sake of [Book.Work].
func (b *Book) staysUntil(t Ticket, expires int64) int64 {
	if t.IsMadeUp() {
		return expires
	}
	stays := max(expires, b.clock.Sealed+t.keep())
	if before, known := b.byKey[t.key()]; known {
		stays = max(stays, before.stays()+1)
	}
	return stays
}

// Spend follows a command that has waited, and has ended without an outcome to remember. It may have made
// calls and taken them back, so the next try is other work.
func (b *Book) Spend(claim Ticket, mark uint64) {
	// The receipt of an earlier request under this name must still answer the late tries of that one.
	p := parts{key: claim.key(), content: claim.content()}
	if before, known := b.byKey[claim.key()]; known {
		p = before.parts()
	}
	p.stays = b.staysUntil(claim, p.expires)
	b.put(p.entry(), mark)
}
