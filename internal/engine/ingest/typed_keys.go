package ingest

import (
	"fmt"

	"github.com/sheaf-go/sheaf/internal/base/errkind"
	"github.com/sheaf-go/sheaf/internal/partition/receipt"
	"github.com/sheaf-go/sheaf/vnode"
)

// hashOf returns the hash of the event's key; a panic of the app becomes an error.
func (t *typedEvents[K, E]) hashOf(e E) (hash uint64, err error) {
	returned := false
	defer func() {
		if !returned { // recover costs as much as the hash
			err = keyPanicked(recover())
		}
	}()
	if t.KeysOf != nil {
		hash, err = t.onlyHashOf(e)
	} else {
		key := t.KeyOf(e)
		hash, err = t.Keys.Hash(key), t.Keys.Check(key)
	}
	returned = true
	return hash, err
}

// onlyHashOf is hashOf for an app whose events may have several keys. An event from a plain producer
// has at most one. Without a key it goes to any vnode, which will find nothing to change.
func (t *typedEvents[K, E]) onlyHashOf(e E) (hash uint64, err error) {
	switch keys := t.KeysOf(nil, e); {
	case len(keys) == 0:
		return 0, nil
	case vnode.Several(keys):
		return 0, vnode.ErrSeveralKeys
	default:
		return t.Keys.Hash(keys[0]), t.Keys.Check(keys[0])
	}
}

// hashesOf returns the hashes of the events' keys. If a key is invalid, it returns the hashes before
// that key, and an error.
func (t *typedEvents[K, E]) hashesOf(events []E) (hashes []uint64, err error) {
	defer keyPanic(&err)
	if hashes = make([]uint64, 0, len(events)); t.KeysOf == nil {
		return t.appendHashes(hashes, events)
	}
	for i := range events {
		hash, err := t.onlyHashOf(events[i])
		if err != nil {
			return hashes, err
		}
		hashes = append(hashes, hash)
	}
	return hashes, nil
}

// appendHashes is hashesOf for an app whose events have one key each.
func (t *typedEvents[K, E]) appendHashes(to []uint64, events []E) (hashes []uint64, err error) {
	defer keyPanic(&err)
	hashes, checks := to, t.Keys.ID() == "string" // other keys cannot be too long
	for i := range events {
		key := t.KeyOf(events[i])
		if checks {
			if err := t.Keys.Check(key); err != nil {
				return hashes, err
			}
		}
		hashes = append(hashes, t.Keys.Hash(key))
	}
	return hashes, nil
}

func keyPanic(err *error) {
	if x := recover(); x != nil {
		*err = keyPanicked(x)
	}
}

func keyPanicked(value any) error {
	return errkind.MarkFault(fmt.Errorf("the key function panicked: %v", value))
}

// contentsOf returns the content of a request for each hash of its keys, if its sender has named
// none and the app can derive one. Otherwise it returns nil.
func (t *typedEvents[K, E]) contentsOf(r receipt.Request, events []E) map[uint64][]byte {
	if t.Content == nil || !r.LacksContent() {
		return nil
	}
	contents := map[uint64][]byte{}
	for _, e := range events {
		if hash, err := t.hashOf(e); err == nil {
			contents[hash] = t.Content(contents[hash], e)
		}
	}
	return contents
}

// recipients finds the vnodes of events that may have several keys, for one goroutine.
type recipients[K vnode.Key, E any] struct {
	list     vnode.KeyList[K, E]
	keys     vnode.KeyOps[K]
	capacity int
	all      []recipient
}

// recipient is a vnode that gets an event, with the hash of the first key that it owns.
type recipient struct {
	vnode vnode.ID
	hash  uint64
}

func (t *typedEvents[K, E]) recipients(vnodes int) recipients[K, E] {
	return recipients[K, E]{list: vnode.KeyList[K, E]{KeysOf: t.KeysOf}, keys: t.Keys, capacity: vnodes}
}

// of returns each vnode that owns a key of an event once. If one key is invalid, the event has no recipients.
func (r *recipients[K, E]) of(e E) (all []recipient, err error) {
	defer keyPanic(&err)
	r.all = r.all[:0]
	for _, k := range r.list.Of(e) {
		if err := r.keys.Check(k); err != nil {
			return nil, err
		}
		hash := r.keys.Hash(k)
		v := vnode.Of(hash, r.capacity)
		r.all = withRecipient(r.all, v, hash)
	}
	return r.all, nil
}

// withRecipient adds a vnode to some recipients, unless it is among them.
func withRecipient(all []recipient, v vnode.ID, hash uint64) []recipient {
	for _, r := range all {
		if r.vnode == v {
			return all
		}
	}
	return append(all, recipient{v, hash})
}

func (t *typedEvents[K, E]) firstHash(event any) (hash uint64, found bool) {
	defer keyPanic(new(error))
	e := *event.(*E)
	if t.KeysOf == nil {
		return t.Keys.Hash(t.KeyOf(e)), true
	}
	if keys := t.KeysOf(nil, e); len(keys) > 0 {
		return t.Keys.Hash(keys[0]), true
	}
	return 0, false
}

// recipientsOf returns the vnodes of an event in any app, in the memory of r. An event with an invalid
// key has none.
func (t *typedEvents[K, E]) recipientsOf(r *recipients[K, E], e E) []recipient {
	if t.KeysOf != nil {
		all, _ := r.of(e)
		return all
	}
	hash, err := t.hashOf(e)
	if err != nil {
		return nil
	}
	r.all = append(r.all[:0], recipient{vnode.Of(hash, r.capacity), hash})
	return r.all
}
