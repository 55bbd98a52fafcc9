package protocol

import "github.com/sheaf-go/sheaf/internal/record/layout"

// An inlet's log consists of messages, which a program's parsers turn into events. If a message is
// parsed again, it may yield other events, or the same ones in another order. So the events of a
// message count only together, and only from one parse (I25). Two rules ensure that:
//
//   - A cut lies at the end of a message. After a crash, a message is then sealed or wholly absent.
//   - A stream deals nothing while a vnode has unsealed events that an earlier stream has dealt. It
//     could not tell which of its own events that vnode lacks. The shell has the vnodes take them back.
//
// What one stream reads again is the same, since the inlet keeps its events until they are sealed.

// whole is the state of these rules in a [Stream].
type whole struct {
	on      bool   // the source is an inlet
	cleared bool   // all vnodes have said that they have no event of an earlier stream
	due     uint64 // the end of the message that was being read when the newest attempt opened
}

// KeepMessagesWhole says that the source is an inlet. The shell calls it right after Begin.
func (s *Stream) KeepMessagesWhole() { s.whole.on = true }

// Inherits reports whether a vnode has unsealed events of an inlet that this stream has not dealt.
func (s *Stream) Inherits() bool { return s.whole.on && s.reached > s.high }

// SetFingerprint sets the fingerprint of the message that ends at High, for the next cut; 0 for none.
func (s *Stream) SetFingerprint(fingerprint uint64) { s.fingerprint = fingerprint }

// awaitMessageEnd makes the cut of an attempt that opens wait for the end of the present message. A
// sealed cut needs no such wait, also in an old store that has it inside a message.
func (s *Stream) awaitMessageEnd() {
	if s.whole.on && s.high > s.sealed {
		s.whole.due = layout.MessageEnd(layout.MessageAt(s.high))
	}
}

// wholeLimit returns the position up to which these rules let a stream advance, if they limit it.
func (r *DealerRules) wholeLimit(s *Stream) (limit uint64, limited bool) {
	switch {
	case !s.whole.on:
		return 0, false
	case !s.whole.cleared || s.Inherits():
		return s.at, true
	case r.wanted:
		// The cuts of all sources are named together. If the stream went on meanwhile, it might be
		// inside another message whenever the others are ready.
		return max(s.whole.due, s.high), true
	}
	return 0, false
}

// clearStreams lets the inlets begin, once every vnode has told its positions.
func (r *DealerRules) clearStreams() {
	if r.unheard.Len() > 0 {
		return
	}
	for s := range r.each {
		s.whole.cleared = true
	}
}
