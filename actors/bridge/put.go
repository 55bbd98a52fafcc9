package bridge

import (
	"fmt"

	"github.com/asynkron/protoactor-go/actor"
	"google.golang.org/protobuf/types/known/anypb"

	"github.com/sheaf-go/sheaf"
)

// Put sends all events of message number n to an [Inlet] on any node, and does not wait. Call it once
// for each message that the actor gets. For a message that makes no event, call it without one, as in
// Put[Order](c, inlet, n): the inlet waits for every number.
//
// A number must have the same events each time, at most 65,536. To another node they are sent in the
// default codec of their type, and may take 3 MiB. If they cannot be sent, or are not of the app's
// type, the inlet keeps waiting for the number, and the status of its instance says why.
//
// Sheaf owns all memory that the events refer to. The program may use the slice again.
func Put[E any](c actor.SenderContext, inlet *actor.PID, n uint64, events ...E) {
	if isLocal(c.ActorSystem(), inlet) {
		c.Send(inlet, newNumbered(n, events))
		return
	}
	encoded, err := encodeAll(events)
	c.Send(inlet, putFrame(n, encoded, err))
}

// putFrame returns the frame with the events of a number, or with the reason why it has none.
func putFrame(n uint64, events [][]byte, unencoded error) *anypb.Any {
	frame, err := pack(requestURL, request{Put: &putting{n, events, failureOf(unencoded, nil)}})
	if err != nil {
		return putFrame(n, nil, err) // a failure always fits
	}
	return frame
}

// numbered is what [Put] sends within a system: one of the three types below.
type numbered interface{ number() uint64 }

type withEvents[E any] struct {
	n      uint64
	events []E
	room   [1]E // most messages have one event, which then needs no allocation of its own
}

type withoutEvents uint64

type unusable struct {
	n   uint64
	why error
}

func (m *withEvents[E]) number() uint64 { return m.n }
func (m withoutEvents) number() uint64  { return uint64(m) }
func (m unusable) number() uint64       { return m.n }

func newNumbered[E any](n uint64, events []E) numbered {
	switch {
	case len(events) == 0:
		return withoutEvents(n)
	case len(events) > eventsPerNumber:
		const text = "%w: it has %d events, and may have %d: give them several numbers"
		return unusable{n, fmt.Errorf(text, sheaf.ErrTooLarge, len(events), eventsPerNumber)}
	}
	m := &withEvents[E]{n: n}
	m.events = append(m.room[:0], events...) //nolint:gocritic // room is the backing array
	return m
}
