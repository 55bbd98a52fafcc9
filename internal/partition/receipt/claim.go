package receipt

import (
	"bytes"
	"encoding/binary"
	"slices"
	"time"

	"github.com/sheaf-go/sheaf/internal/base/varint"
)

// The command of an entity may wait, and then has no answer at the end of its event's turn. Its
// caller gets a claim instead: the ticket under which the answer will become a receipt. That is the
// request's own ticket, or else one that the vnode makes up. The command keeps the claim while it
// waits, and leaves no receipt until it ends. So a repetition joins it however long it waits, and
// the time for which the answer is kept counts from the end.
//
// A caller who may have missed the answer sends the event again with a collecting ticket. Such an
// event is never applied.

// The flags of a ticket.
const (
	derived = 1 << iota // the content is that of the events
	collecting
	madeUp // the caller has named no request
)

// later begins no value of CBOR or protobuf.
const later = "\xfe"

// madeUpContent stands in a receipt for the flag madeUp.
const madeUpContent = "no id\x00\x00\x00"

// MakeUpClaim returns the claim of a producer's event that has no ticket, for a key with a hash. It
// names the same request if the event is applied again.
func MakeUpClaim(origin string, generation, position, hash uint64) Ticket {
	id := varint.AppendText([]byte("\x00claim"), origin)
	id = binary.AppendUvarint(binary.AppendUvarint(id, generation), position)
	return Request{id: string(id), content: [8]byte([]byte(madeUpContent)), sent: time.Now()}.Ticket(0, hash).with(madeUp)
}

func (t Ticket) has(bit byte) bool { return t[ticketLen-1]&bit != 0 }

func (t Ticket) with(bit byte) Ticket {
	return t[:ticketLen-1] + Ticket([]byte{t[ticketLen-1] | bit}) + t[ticketLen:]
}

// ClaimOf returns the claim for a ticket. It has its time on the book's clock, since an outage may come
// before its command ends.
func (b *Book) ClaimOf(t Ticket) Ticket {
	if b.clock.Behind == 0 || t.has(collecting) {
		return t
	}
	var sent [8]byte
	binary.LittleEndian.PutUint64(sent[:], uint64(b.clock.At(t.sent())))
	return t[:keyLen+8] + Ticket(sent[:]) + t[keyLen+16:]
}

// Name is the same in all tickets and claims for one event of a request.
func (t Ticket) Name() string { return t.key() }

// IsMadeUp reports whether a claim is one of [MakeUpClaim], which no caller can repeat.
func (t Ticket) IsMadeUp() bool { return t.has(madeUp) }

// Collecting returns the ticket that collects the answer under a claim, for a caller that has waited
// at a position so far. That position takes the place of the content.
func (t Ticket) Collecting(position uint64) Ticket {
	at := binary.LittleEndian.AppendUint64(nil, position)
	return (t[:keyLen] + Ticket(at) + t[keyLen+len(at):]).with(collecting)
}

// Collects undoes [Ticket.Collecting]; false for any other ticket, and for none.
func (t Ticket) Collects() (replaces uint64, is bool) {
	if t == "" || !t.has(collecting) {
		return 0, false
	}
	return uint64(number(t.content())), true
}

// Reuses reports whether a ticket with the name of a claim is for a request with another content.
func (t Ticket) Reuses(claim Ticket) bool {
	return !t.has(collecting) && t.content() != claim.content()
}

// Later returns what a sender gets in place of an answer that comes later. With no claim, none will.
func Later(claim Ticket) []byte { return []byte(later + claim) }

// ClaimIn undoes [Later]; false for an answer.
func ClaimIn(answer []byte) (claim Ticket, is bool) {
	rest, is := bytes.CutPrefix(answer, []byte(later))
	if !is || len(rest) != 0 && !Ticket(rest).IsWhole() {
		return "", false
	}
	return Ticket(rest), true
}

// AddLate is [Book.Add] for the outcome under a claim. Made-up claims only cover the loss of a
// reply, so they leave half of the book to the requests that must count once.
func (b *Book) AddLate(claim Ticket, o Outcome, declared []error, mark uint64) {
	b.Sweep()
	if !claim.IsMadeUp() || b.bytes < MaxBytes/2 {
		b.add(claim, claim.sent(), o, declared, mark)
	}
}

// ForgetMadeUp drops the outcomes under made-up claims up to a mark, since an answer may have data that
// is being erased. A caller whose reply was lost then learns that the outcome is unknown.
func (b *Book) ForgetMadeUp(mark uint64) {
	b.list = slices.DeleteFunc(b.list, func(r marked) bool {
		if r.mark > mark || r.content() != madeUpContent {
			return false
		}
		b.count(r.entry, -1)
		if b.byKey[r.key()] == r.entry {
			delete(b.byKey, r.key())
		}
		return true
	})
}
