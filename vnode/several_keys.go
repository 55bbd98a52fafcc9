package vnode

import (
	"errors"
	"fmt"
	"slices"
)

// ErrSeveralKeys says that a plain producer sent an event with several keys. Plain producers have no cut, so an epoch could hold the event
// for one key and lack it for another (I5).
var ErrSeveralKeys = errors.New("an event with several keys cannot come from a plain producer: use a source or a resumable producer, " +
	"so that it counts for all of its keys at once")

// KeyError is the reason why an event of an app with KeysOf was not applied to a key. The event may still be applied
// to its other keys.
type KeyError struct {
	Key any
	Err error
}

func (e *KeyError) Error() string { return fmt.Sprintf("key %v: %v", e.Key, e.Err) }

func (e *KeyError) Unwrap() error { return e.Err }

// KeyList lists the keys of events, for one goroutine. It keeps its memory from one event to the next.
type KeyList[K Key, E any] struct {
	KeysOf func([]K, E) []K
	space  []K
}

// Of returns the keys of an event, which may occur twice. The caller only reads them, since they may lie in the event.
func (l *KeyList[K, E]) Of(e E) []K {
	keys := l.KeysOf(l.space[:0], e)
	if len(keys) > cap(l.space) {
		l.space = make([]K, 0, 2*len(keys))
	}
	return keys
}

// Several reports whether there are two different keys.
func Several[K Key](keys []K) bool {
	return slices.ContainsFunc(keys, func(k K) bool { return k != keys[0] })
}

// KeyOf returns the key of the turn.
func KeyOf[K Key](t *Turn) K {
	key, fits := t.key.(func() K)
	if !fits {
		panic(fmt.Sprintf("KeyOf: the app's keys are not of type %T", *new(K)))
	}
	return key()
}

// SetKey sets the key of a turn that [NewTurn] returned.
func SetKey[K Key](t *Turn, k K) { t.key = func() K { return k } }

// keyed names the key to which a vnode applies an event, in an app whose events may have several keys.
type keyed[K Key, E any] struct {
	list KeyList[K, E]
	key  K
}

// key returns the key of the current turn.
func (a *Actor[K, E, S]) key() K {
	switch {
	case a.core.doing == "wake":
		return a.waking.key
	case a.app.KeysOf != nil:
		return a.keyed.key
	case a.timed != nil:
		return a.app.KeyOf(a.timed.event)
	}
	return a.app.KeyOf(a.applying.Items[a.core.index].Event)
}

// applyToKeys is applyAt for an app whose events may have several keys. A batch holds such an event once, and the vnode applies it to each
// key that it owns. So all positions and cuts are those of events, whatever their keys.
func (a *Actor[K, E, S]) applyToKeys(b *Batch[E], index int, items []Item[E], places []keyPlace[K, S]) {
	c := &a.core
	capacity := len(c.rules.view.Assignment.Owners)
	for i := range items {
		c.index, c.keyNumber = index+i, 0
		if a.rejectSpent(b, c.index) {
			continue // KeysOf panicked
		}
		keys := a.keyed.list.Of(items[i].Event)
		if !b.IsSource() && Several(keys) {
			a.reject(b, c.index, ErrSeveralKeys) // from a client that does not follow the rules, or has another KeysOf
			continue
		}
		if a.app.TimeOf != nil {
			c.clock.setEvent(a.timeOrZero(items[i].Event), c.turn.view.Clock)
		}
		for j, k := range keys {
			if hash := a.app.Keys.Hash(k); Of(hash, capacity) == c.id && !slices.Contains(keys[:j], k) {
				a.keyed.key, c.keyNumber = k, j+1
				if a.applyToKey(b, hash, places[i]); c.stopped {
					return
				}
			}
		}
	}
}

// applyToKey applies the current event to the current key.
func (a *Actor[K, E, S]) applyToKey(b *Batch[E], hash uint64, place keyPlace[K, S]) {
	c := &a.core
	k := a.keyed.key
	if err := c.poison.spent(c.poison.panics[b.event(c.index, c.keyNumber)]); err != nil {
		a.reject(b, c.index, &KeyError{k, err})
		return
	}
	if a.timeFails && !c.isCareful() {
		a.app.TimeOf(b.Items[c.index].Event) // panics again, now for this key
	}
	state, existed := a.slice.UpsertAt(place, hash, k)
	c.turn.position, c.turn.existed, c.turn.did = b.Position(c.index), existed, 0
	c.clock.accept()
	var before S
	if c.app.smallState {
		before = *state
	}
	err := a.updateFor(b.Origin)(&c.turn, state, b.Items[c.index].Event)
	if a.stops(k) {
		return
	}
	c.reportFanOut()
	if err != nil {
		a.undo(state, &before)
	}
	if err != nil && err != errLinedUp { //nolint:errorlint // never wrapped
		err = &KeyError{k, err}
	}
	a.conclude(b, c.index, hash, k, err)
}
