package window

import (
	"errors"
	"fmt"
	"reflect"
	"sync"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/internal/codec"
	"github.com/sheaf-go/sheaf/internal/partition/step"
	"github.com/sheaf-go/sheaf/vnode"
)

// Expiry deletes each key that has had no event for a time. An event after that time finds the zero state, also if the key has not been woken yet.
// If the [Expiring] is one field of a state, only that field ends, and the key stays while another is not empty.
//
// With event time, events wait for their times as in an [InOrder], so that a source that is read ahead of another ends no key. They are applied
// as they arrive if they cannot be stored: if the default codec refuses them, or the app has its own StateCodec. In an app that sends, an event
// waits only if it or one before it would end the key, since what a waiting event sends may be late.
//
// Where events are applied as they arrive, results can depend on the order of their arrival. A
// waiting event is stored as CBOR, or as protobuf if it is itself a message. If you deploy a type
// of events that has lost a field, each waiting event of CBOR that still has the field is rejected.
//
// After is the same for all keys. For lifetimes that differ, leave Expiry out: let Update set the
// key's timer, or set none, and call Turn.Delete in Wake.
type Expiry[K sheaf.Key, E, S any] struct {
	After time.Duration
	// Apply applies an event to the state. If it returns an error, the event does not keep the key.
	Apply func(t *sheaf.Turn, state *S, e E) error
	// Expired gets the last state of each key that expires. It may be nil.
	Expired func(t *sheaf.Turn, key K, state S)
}

// Expiring is the state of a key of an [Expiry].
type Expiring[S any] struct {
	State S              `cbor:"s"`
	Until int64          `cbor:"u"` // in milliseconds since 1970
	Queue *queue[[]byte] `cbor:"q"` // nil unless events wait
}

var errExpiry = errors.New("window: an Expiry needs Apply, and an After of 1ms or more")

// Update is the app's Update.
func (x Expiry[K, E, S]) Update(t *sheaf.Turn, s *Expiring[S], e E) error {
	if x.Apply == nil || x.After < time.Millisecond {
		return errExpiry
	}
	l := x.line(t, s)
	h := l.host
	wouldEnd := !bool(l.Absent) && now(t) >= s.Until
	if h.MayWait() && !h.OwnCodec() && (!h.Sends() || len(l.Events) > 0 || wouldEnd) {
		if encoded, ok := encode(e); ok {
			l.wait(encoded)
			s.keep(l.queue)
			return nil
		}
	}
	l.advance(now(t), false)
	err := l.atOnce(func() error { return x.apply(t, s, e) })

	// After an error the state is as it was at Keep, and an empty queue in it would keep the key for good.
	s.keep(l.queue)
	h.Keep()
	return err
}

// Wake is the app's Wake.
func (x Expiry[K, E, S]) Wake(t *sheaf.Turn, _ K, s *Expiring[S]) error {
	l := x.line(t, s)
	l.wake()
	s.keep(l.queue)
	return nil
}

// apply applies an event in its inner turn. If it has not waited, the key may be overdue.
func (x *Expiry[K, E, S]) apply(t *sheaf.Turn, s *Expiring[S], e E) error {
	until := millisOrOne(now(t) + x.After.Milliseconds())
	if t.Existed() && due(t, 0) < s.Until {
		if err := x.Apply(t, &s.State, e); err != nil {
			return err
		}
		s.Until = max(s.Until, until)
	} else {
		if host := step.Of(t); t.Existed() && x.Expired != nil && host.Begin(step.ID{Kind: step.Wakeup, At: s.Until}) {
			x.Expired(t, sheaf.KeyOf[K](t), s.State) // an error takes its messages back
			host.End()
		}
		var fresh S
		if err := x.Apply(t, &fresh, e); err != nil {
			return err
		}
		s.State, s.Until = fresh, until
	}
	t.WakeAt(timeOf(s.Until))
	return nil
}

func (x *Expiry[K, E, S]) line(t *sheaf.Turn, s *Expiring[S]) line[[]byte] {
	q := s.Queue
	if q == nil {
		// A key may exist for another field of its state. There is nothing to expire then.
		q = new(queue[[]byte])
		if !t.Existed() || s.Until == 0 && step.IsEmpty(s) {
			q.Absent = true
		} else {
			q.Wake = millisOrOne(s.Until)
		}
	}
	return line[[]byte]{
		t: t, host: step.Of(t), part: s, queue: q, state: stateOf(step.Of(t), &s.State), wakeDeletes: true,
		reset: func() { s.State, s.Until = *new(S), 0 },
		prepare: func(encoded *[]byte) (any, func() error) {
			e := new(E)
			if err := codecsOf[E]().strict.Decode(*encoded, e); err != nil {
				return nil, func() error {
					return fmt.Errorf("it has waited for its time, and the type of the events has changed since: %w", err)
				}
			}
			return e, func() error { return x.apply(t, s, *e) }
		},
		woken: func() error {
			if x.Expired != nil {
				x.Expired(t, sheaf.KeyOf[K](t), s.State)
			}
			return nil
		},
	}
}

// keep stores a queue if events wait in it.
func (s *Expiring[S]) keep(q *queue[[]byte]) {
	if s.Queue = nil; len(q.Events) > 0 {
		s.Queue = q
	}
}

// codecs encode the events of an [Expiry], whose state does not know their type. Both are nil if a part of an event would be lost.
type codecs[E any] struct {
	plain  sheaf.Codec[E]
	strict sheaf.Codec[E] // refuses a field that the type has lost
}

var codecsByType sync.Map //nolint:gochecknoglobals // a cache: an Expiry is a value without a constructor

func codecsOf[E any]() codecs[E] {
	found, _ := codecsByType.Load(reflect.TypeFor[E]())
	c, known := found.(codecs[E])
	if known {
		return c
	}
	plain := vnode.DefaultCodec[E]()
	if _, faults := vnode.Shape(plain); len(faults) == 0 {
		c = codecs[E]{plain, plain}
		if strict := codec.NewStrict[E](); strict.ID() == plain.ID() {
			c.strict = strict
		}
	}
	codecsByType.Store(reflect.TypeFor[E](), c)
	return c
}

func encode[E any](e E) ([]byte, bool) {
	c := codecsOf[E]().plain
	if c == nil {
		return nil, false
	}
	encoded, err := c.Append(nil, &e)
	return encoded, err == nil
}
