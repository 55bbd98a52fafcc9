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

// KeyError is the reason why an event of an app with KeysOf did not count for a key. It may count for its other keys.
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
	list   KeyList[K, E]
	key    K
	number int // number of the key among those of the event, from 1; 0 for the whole event
}

// key returns the key of the current turn.
func (a *Actor[K, E, S]) key() K {
	switch {
	case a.doing == "wake":
		return a.waking.key
	case a.app.KeysOf != nil:
		return a.keyed.key
	case a.timed != nil:
		return a.app.KeyOf(a.timed.event)
	}
	return a.app.KeyOf(a.applying.Items[a.index].Event)
}

// applyToKeys is applyAt for an app whose events may have several keys. A batch holds such an event once, and the vnode applies it to each
// key that it owns. So all positions and cuts are those of events, whatever their keys.
func (a *Actor[K, E, S]) applyToKeys(b *Batch[E], index int, items []Item[E], places []Place[K, S]) {
	capacity := len(a.rules.view.Assignment.Owners)
	for i := range items {
		a.index, a.keyed.number = index+i, 0
		if a.rejectSpent(b, a.index) {
			continue // KeysOf panicked
		}
		keys := a.keyed.list.Of(items[i].Event)
		if !b.IsSource() && Several(keys) {
			a.reject(b, a.index, ErrSeveralKeys) // from a client that does not follow the rules, or has another KeysOf
			continue
		}
		if a.app.TimeOf != nil {
			a.clock.setEvent(a.app.TimeOf(items[i].Event), a.turn.view.Clock)
		}
		for j, k := range keys {
			if hash := a.app.Keys.Hash(k); Of(hash, capacity) == a.id && !slices.Contains(keys[:j], k) {
				a.keyed.key, a.keyed.number = k, j+1
				if a.applyToKey(b, hash, places[i]); a.stopped {
					return
				}
			}
		}
	}
}

// applyToKey applies the current event to the current key.
func (a *Actor[K, E, S]) applyToKey(b *Batch[E], hash uint64, place Place[K, S]) {
	k := a.keyed.key
	if err := a.poison.spent(a.poison.panics[eventOf(b, a.index, a.keyed.number)]); err != nil {
		a.reject(b, a.index, &KeyError{k, err})
		return
	}
	state, existed := a.slice.UpsertAt(place, hash, k)
	a.turn.position, a.turn.existed, a.turn.did = b.Position(a.index), existed, 0
	a.clock.accept()
	err := a.updateFor(b.Origin)(&a.turn, state, b.Items[a.index].Event)
	if a.stops(k) {
		return
	}
	a.reportFanOut()
	if err != nil {
		err = &KeyError{k, err}
	}
	a.conclude(b, a.index, hash, k, err)
}
