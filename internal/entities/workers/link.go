package workers

import (
	"cmp"
	"time"

	"github.com/sheaf-go/sheaf/vnode"
)

// LinkID names a link by the record with which it began.
type LinkID struct {
	Term       uint64 `cbor:"1,keyasint"`
	Assignment uint64 `cbor:"2,keyasint"` // its version
}

func (id LinkID) before(other LinkID) bool {
	return cmp.Or(cmp.Compare(id.Term, other.Term), cmp.Compare(id.Assignment, other.Assignment)) < 0
}

const (
	// RepeatAfter is how long words wait for their confirmation before they are sent again.
	RepeatAfter = 250 * time.Millisecond
	// window is the number of bytes under way at which further words wait.
	window = 1 << 20
)

// link is one side of a link.
type link struct {
	id     LinkID
	peer   vnode.Member
	toCrew bool

	unconfirmed []Word // at most four for each attempt, so the slots and the undelivered outcomes bound them (I8)
	confirmed   uint64 // words before those
	sent        int    // the first so many of unconfirmed are under way
	sentBytes   int
	repeatAt    time.Duration

	heard uint64
	owes  bool // a confirmation
}

func (l *link) say(w Word) { l.unconfirmed = append(l.unconfirmed, w) }

// hear returns the words of a packet that are new. Those after a gap will come again.
func (l *link) hear(p *Packet, now time.Duration) []Word {
	for l.confirmed < p.Heard && l.sent > 0 {
		l.sent--
		l.sentBytes -= l.unconfirmed[0].size()
		l.unconfirmed[0] = Word{} // frees its request
		l.unconfirmed = l.unconfirmed[1:]
		l.confirmed++
		l.repeatAt = now + RepeatAfter
	}

	l.owes = l.owes || len(p.Words) > 0
	if p.Before > l.heard || l.heard-p.Before >= uint64(len(p.Words)) {
		return nil
	}
	news := p.Words[l.heard-p.Before:]
	l.heard += uint64(len(news))
	return news
}

// appendDue appends the packet that is due, if there is one.
func (l *link) appendDue(all []Packet, now time.Duration) []Packet {
	from := l.sent
	if l.sent == 0 || now >= l.repeatAt {
		from = 0
		l.repeatAt = now + RepeatAfter
	}
	for l.sent < len(l.unconfirmed) && l.sentBytes < window {
		l.sentBytes += l.unconfirmed[l.sent].size()
		l.sent++
	}
	if from == l.sent && !l.owes {
		return all
	}

	l.owes = false
	return append(all, Packet{
		To: l.peer, For: l.peer.Incarnation, ToCrew: l.toCrew, Link: l.id, Clock: now,
		Heard: l.heard, Before: l.confirmed + uint64(from),
		Words: append([]Word(nil), l.unconfirmed[from:l.sent]...),
	})
}

func (l *link) isQuiet() bool { return len(l.unconfirmed) == 0 }
