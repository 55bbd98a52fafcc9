package receipt

import "time"

// Receipts live on a clock of their own, which stands while the store cannot commit. So an outage uses up
// none of the time in which a client may repeat its request (I16).
//
//	coordinator ─▶ Clock in each record ─▶ view ─▶ Book.Follow
//
// The coordinator moves the clock with each seal, and leaves out the time of an outage. Between seals a book
// goes on by the clock of its machine, since an idle store writes no record.

// Clock is the clock of idempotency keys, as a record stores it. Its times are in milliseconds. The zero Clock
// has not begun, and shows the time of the machine.
type Clock struct {
	Sealed int64 `json:"sealed"` // what it showed at the newest seal; only a restore or a rollback sets that back
	Behind int64 `json:"behind"` // by how much it lags the clocks of the machines
}

// Patience is for how long the clock goes on while a request waits for its seal. After that the store is out.
const Patience = time.Minute

// At returns what the clock shows at a time of the machine.
func (c Clock) At(machine int64) int64 { return machine - c.Behind }

// Resume returns the clock after an outage, which goes on from its newest seal.
func (c Clock) Resume(machine int64) Clock { return c.Seal(machine, c.Sealed) }

// Seal returns the clock of a seal. It shows at most the time until, unless that is 0.
func (c Clock) Seal(machine, until int64) Clock {
	now := c.At(machine)
	if until != 0 {
		now = min(now, until)
	}

	// If the machine's clock was set back, this one goes on from where it is.
	now = max(now, c.Sealed)
	return Clock{Sealed: now, Behind: machine - now}
}

// Follow takes the clock of the newest record.
func (b *Book) Follow(c Clock) {
	hasMoved := c.Sealed != b.clock.Sealed
	b.clock = c

	// A record that has been on its way through an outage does not end that: its clock has yet to be set back.
	if b.now()-c.Sealed < Patience.Milliseconds() {
		b.waitsSince = 0
	}
	if hasMoved && b.wantsSeal {
		b.wantsSeal = false
		b.swept = time.Time{}
		b.Sweep()
	}
}

func (b *Book) now() int64 { return b.clock.At(time.Now().UnixMilli()) }

// timeOf returns when a request was sent, as far as that may end a receipt. Each request brings a seal about.
// If that stays away, its caller gets no answer and has to try again, however long the outage lasts.
func (b *Book) timeOf(t Ticket) int64 {
	if b.waitsSince == 0 {
		b.waitsSince = b.now()
	}
	return min(b.clock.At(t.sent()), b.waitsSince+Patience.Milliseconds())
}

// WantsSeal reports whether receipts only stay since the store is idle. The next seal then sweeps them. That
// seal also stores how far the clock is, so that a later outage does not give them their time again.
func (b *Book) WantsSeal() bool {
	now := b.now()
	if now-b.clock.Sealed < sweepEvery {
		return false
	}
	for _, r := range b.list {
		if r.content() != madeUpContent && r.stays()+transit < now {
			b.wantsSeal = true
			return true
		}
	}
	return false
}
