// Package lease decides which of several processes holds a place in a bucket.
//
// The place has numbered entries, and belongs to the creator of the highest.
//
//	holder     looks at its entry ─┬─ unchanged ──▶ the lease lasts for Term from the start of that look
//	                               └─ else ───────▶ it must win the next number
//	newcomer   reads the highest ──┬─ closed, or of its own home ─────────────▶ it may win the next number
//	                               └─ writes a call into it, waits for Wait ──▶ it may win the next number
//
// A process wins a number if it creates that entry, and then lists no higher one. Only a winner deletes,
// and only lower entries. So the highest entry stays, and each number is won once, although a late request
// may create it again.
//
// No two leases are fresh at once (I32). A look that begins after a call finds it, so the holder's lease
// ends at most Term after the call, unless the holder wins the next number. The newcomer tries that number
// only after Wait, which is longer. A holder closes its entry only after its lease has ended for good.
//
// This needs create-if-absent, reads and listings that see all earlier writes, and clocks whose pace differs
// by less than a tenth. No two clocks are compared.
//
// An entry is the object lease/N, where N has twenty digits. It holds JSON:
//
//	id        of the party that has created it
//	host      says to a person where that party runs
//	home      see [Party]
//	caller    the host of a newcomer that has called
//	closed    the lease has ended for good
//	complete  and the place has all that its holder has answered
//
// entries.go has the requests, party.go the newcomer's side, and held.go the holder's.
package lease
