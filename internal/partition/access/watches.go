package access

import (
	"sync"
	"sync/atomic"
)

// Watches holds those who wait for a change of a key of one vnode. The zero value is ready.
type Watches struct {
	some   atomic.Bool // byHash is not empty, so that a turn without watches takes no lock
	mu     sync.Mutex  // guards byHash
	byHash map[uint64]map[*Watch]struct{}
}

// unusedBits are the low bits of a hash, which the turn of an event does not know; see vnode.Slot.
const unusedBits = 20

// Watch waits for the next turn that changes a key. Its functions run in that turn, and must not block.
type Watch struct {
	Wants  func(state any) bool // nil for any change; a deletion is always wanted
	Notify func()               // is called once
}

// Add adds a watch for the keys with a hash.
func (w *Watches) Add(hash uint64, x *Watch) (remove func()) {
	hash >>= unusedBits
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.byHash == nil {
		w.byHash = map[uint64]map[*Watch]struct{}{}
	}
	if w.byHash[hash] == nil {
		w.byHash[hash] = map[*Watch]struct{}{}
	}
	w.byHash[hash][x] = struct{}{}
	w.some.Store(true)
	return func() {
		w.mu.Lock()
		defer w.mu.Unlock()
		delete(w.byHash[hash], x)
		if len(w.byHash[hash]) == 0 {
			w.forget(hash)
		}
	}
}

// Has reports whether a key with some hash may be watched.
func (w *Watches) Has(hash uint64) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.byHash[hash>>unusedBits] != nil
}

// Changed ends the watches that want the new state of a key, which is nil after a deletion.
func (w *Watches) Changed(hash uint64, state any) {
	if !w.some.Load() {
		return
	}
	hash >>= unusedBits
	w.mu.Lock()
	defer w.mu.Unlock()
	all := w.byHash[hash]
	for x := range all {
		if state == nil || x.Wants == nil || x.Wants(state) {
			delete(all, x)
			x.Notify()
		}
	}
	if len(all) == 0 {
		w.forget(hash)
	}
}

// EndAll ends each watch. An activation begins with it, since its keys may differ without a turn.
func (w *Watches) EndAll() {
	w.mu.Lock()
	defer w.mu.Unlock()
	for hash, all := range w.byHash {
		for x := range all {
			x.Notify()
		}
		w.forget(hash)
	}
}

// forget needs the lock.
func (w *Watches) forget(hash uint64) {
	delete(w.byHash, hash)
	if len(w.byHash) == 0 {
		w.byHash = nil // maps do not shrink
		w.some.Store(false)
	}
}
