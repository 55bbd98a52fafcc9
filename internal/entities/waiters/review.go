package waiters

import (
	"bytes"
	"cmp"
	"encoding/binary"

	"github.com/sheaf-go/sheaf/internal/base/varint"
)

// Review is the body of the one item that is due for all resting waiters of an entity: at once after a
// change, and otherwise at their first deadline. Its bytes are the fields as varints.
type Review struct {
	Deadline int64  // none is earlier; the waiter that had it may have ended
	Release  uint32 // digest of the program by whose conditions they rest; 0 if there are several
	// Watched is the latest first wait among the waiters that read more than the state, such as the
	// clock; 0 if none does.
	Watched int64

	// These are set while it is stirred.

	Seen  uint64 // the waiters up to this ticket have seen the state
	Woken uint64 // counts those that it has woken since it last rested
}

// ParseReview undoes [Review.Encode]. The store notices damage.
func ParseReview(body []byte) Review {
	r := varint.NewReader(body)
	return Review{int64(r.Uint()), uint32(r.Uint()), int64(r.Uint()), r.Uint(), r.Uint()}
}

// Encode returns the body of its item.
func (r *Review) Encode() []byte {
	data := make([]byte, 0, 64)
	for _, n := range [...]uint64{uint64(r.Deadline), uint64(r.Release), uint64(r.Watched), r.Seen, r.Woken} {
		data = binary.AppendUvarint(data, n)
	}
	return bytes.Clone(data) // without the spare room, since it may rest for days
}

// Admit takes the release that postpones a command. If the others rest by another one, both owe them a
// review, since the deploy may be taken back.
func (r *Review) Admit(release uint32) {
	if r.Release != release {
		r.Release = 0
	}
}

// Expect takes the deadline of a waiter.
func (r *Review) Expect(deadline int64) { r.Deadline = min(cmp.Or(r.Deadline, deadline), deadline) }

// Watch takes the first wait of a waiter that reads more than the state.
func (r *Review) Watch(since int64) { r.Watched = max(r.Watched, since) }

// Stir begins anew with the oldest waiter.
func (r *Review) Stir(release uint32) {
	r.Release = release
	r.Watched = 0
	r.Seen = 0
}

// Wake records that a waiter is to run. If it then waits again, as by chance, the review still goes on
// behind it. Wake reports whether waiters seem to wake each other without end.
func (r *Review) Wake(ticket uint64) (endless bool) {
	r.Seen = ticket
	r.Woken++
	return r.Woken > MaxStreak
}

// Rest follows once all waiters have seen the state, and returns when the review is due again.
func (r *Review) Rest(now int64) int64 {
	r.Seen = 0
	r.Woken = 0
	return r.Next(now)
}

// Next returns that time. No turn tells of the clock or of a view, so a review repeats for those who
// read them. Its pauses grow, so that a wait of a year costs under a hundred.
func (r *Review) Next(now int64) int64 {
	const shortestPause = 1000
	if r.Watched == 0 {
		return r.Deadline
	}
	return min(r.Deadline, now+max(shortestPause, (now-r.Watched)/4))
}
