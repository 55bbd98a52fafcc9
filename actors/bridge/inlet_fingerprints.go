package bridge

import (
	"cmp"
	"errors"
	"fmt"

	"github.com/zeebo/xxh3"
)

// ErrChangedLog says that a producer's log is not the one that its inlet has read: it was truncated or
// replaced. See [SupplyWithFingerprints].
var ErrChangedLog = errors.New("the producer's log has changed")

// Fingerprints do not travel with the messages, so parsers need not know of them. Each demand asks the
// producer for those of the next numbers, and the producer's next poll has them. The first of these
// numbers is the newest whose fingerprint the inlet has, so each demand also checks the log.

// mostFingerprints keeps a poll within a frame.
const mostFingerprints = 1 << 16

// checking asks for the fingerprints of the numbers From to To.
type checking struct {
	From, To uint64
	First    uint64 // what the inlet has for From; 0 if nothing
}

// checked answers a [checking]. It ends where the log does, or at the first if that differs.
type checked struct {
	From         uint64
	Fingerprints []uint64 // 0 where the producer has none
}

// answer calls the producer's function for a log with a newest number. It also reports whether the log
// is the one that the inlet knows.
func (q checking) answer(identify func(n uint64) []byte, newest uint64) (_ *checked, same bool) {
	got := &checked{From: q.From}
	for n := q.From; n <= min(q.To, newest); n++ {
		got.Fingerprints = append(got.Fingerprints, fingerprintOf(identify, n))
		if n == q.From && differ(q.First, got.Fingerprints[0]) {
			return got, false
		}
	}
	return got, newest >= q.From
}

// fingerprintOf returns the fingerprint of a message; 0 for none. Stores keep it, so the hash must
// never change.
func fingerprintOf(identify func(n uint64) []byte, n uint64) uint64 {
	if n == 0 {
		return 0
	}
	identity := identify(n)
	if identity == nil {
		return 0
	}
	return max(xxh3.Hash(identity), 1)
}

func differ(a, b uint64) bool { return a != 0 && b != 0 && a != b }

// fingerprints are those that an inlet has of its newest messages.
type fingerprints struct {
	given bool     // the producer gives them, so a message waits for its own
	fed   uint64   // number of the last message that was fed
	known []uint64 // that of fed, and those of the next numbers; 0 for none. It is never empty.

	// recheck says that all are asked for anew, and that none may be used until then.
	recheck bool
	changed error // why the log is another; nil unless the last check has said so
}

// through returns the newest number that has one.
func (f *fingerprints) through() uint64 { return f.fed + uint64(len(f.known)) - 1 }

// anchor returns the number with which the next check begins.
func (f *fingerprints) anchor() uint64 {
	if f.recheck || f.changed != nil {
		return f.fed
	}
	return f.through()
}

// question returns what to ask the producer, in a window that ends at a number; nil if it gives none.
func (f *fingerprints) question(limit uint64) *checking {
	if !f.given {
		return nil
	}
	from := f.anchor()
	return &checking{From: from, To: min(limit, f.fed+mostFingerprints), First: f.known[from-f.fed]}
}

// demanded follows a demand from a number on.
func (f *fingerprints) demanded(from uint64, arrived func(n uint64) bool) {
	if from <= f.through() {
		f.forgetMissing(arrived)
	}
}

// forgetMissing drops the fingerprints of the messages that have not arrived. A person may mend such a
// line, and that makes no other log.
func (f *fingerprints) forgetMissing(arrived func(n uint64) bool) {
	f.recheck = true
	for i := range f.known {
		if !arrived(f.fed + uint64(i)) {
			f.known[i] = 0
		}
	}
}

// follow takes what a poll says about its producer.
func (f *fingerprints) follow(given bool) {
	f.given = given
	if !given {
		*f = fingerprints{fed: f.fed, known: f.known[:1]}
	}
}

// take takes an answer, in a window that ends at a number.
func (f *fingerprints) take(got *checked, limit uint64, arrived func(n uint64) bool) {
	if got.From != f.anchor() { // it is late
		return
	}
	first := got.From - f.fed
	told := got.Fingerprints[:min(uint64(len(got.Fingerprints)), limit-got.From+1)]
	changed := compareLogs(got.From, f.known[first:], told)
	if changed != nil && !arrived(got.From) {
		f.forgetMissing(arrived) // the next check decides, by the messages that have arrived
		return
	}
	if f.changed = changed; changed != nil {
		return
	}

	// The producer may have forgotten the first, if it is sealed.
	kept := f.known[first]
	f.known = append(f.known[:first], told...)
	f.known[first] = cmp.Or(f.known[first], kept)
	f.recheck = false
}

// compareLogs returns an error unless a log has the fingerprints that the inlet has, from a number on.
// It must reach at least that number.
func compareLogs(from uint64, known, told []uint64) error {
	const remedy = "so the inlet takes no message: restore the log, or read the new one through an inlet " +
		"with another name"
	for i, own := range known {
		switch n := from + uint64(i); {
		case i >= len(told) && (i == 0 || own != 0):
			return fmt.Errorf("%w: it ends before message %d, which was read from it, %s", ErrChangedLog, n, remedy)
		case i < len(told) && differ(own, told[i]):
			return fmt.Errorf("%w: message %d is not the one that was read from it, %s", ErrChangedLog, n, remedy)
		}
	}
	return nil
}

// allow returns up to which of the ready numbers the inlet may feed.
func (f *fingerprints) allow(ready uint64) uint64 {
	switch {
	case f.changed != nil || f.recheck:
		return f.fed
	case f.given:
		return min(ready, f.through())
	}
	return ready
}

// pass returns the fingerprints of the next messages, which are fed; nil if there are none.
func (f *fingerprints) pass(messages int) []uint64 {
	f.fed += uint64(messages)
	if !f.given {
		f.known[0] = 0
		return nil
	}
	passed := f.known[1 : messages+1]
	f.known = f.known[messages:]
	return passed
}
