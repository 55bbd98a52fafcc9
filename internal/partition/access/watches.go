package access

import (
	"sync"
	"sync/atomic"
)

// Watches holds those who wait for a change of a key of one vnode. The zero value is ready.
type Watches struct {
	some   atomic.Bool // byHash is not empty, so that a turn without watches takes no lock
	mu     sync.Mutex  // guards byHash
	byHash map[uint64]map[*func()]struct{}
}

// unusedBits are the low bits of a hash, which the turn of an event does not know; see vnode.Slot.
const unusedBits = 20

// Add calls notify once, in the next turn that changes a key with a hash. That must not block.
func (w *Watches) Add(hash uint64, notify func()) (remove func()) {
	hash >>= unusedBits
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.byHash == nil {
		w.byHash = map[uint64]map[*func()]struct{}{}
	}
	if w.byHash[hash] == nil {
		w.byHash[hash] = map[*func()]struct{}{}
	}
	w.byHash[hash][&notify] = struct{}{}
	w.some.Store(true)
	return func() {
		w.mu.Lock()
		defer w.mu.Unlock()
		delete(w.byHash[hash], &notify)
		if len(w.byHash[hash]) == 0 {
			w.forget(hash)
		}
	}
}

// Changed ends the watches of a key.
func (w *Watches) Changed(hash uint64) {
	if !w.some.Load() {
		return
	}
	hash >>= unusedBits
	w.mu.Lock()
	due := w.byHash[hash]
	w.forget(hash)
	w.mu.Unlock()
	for notify := range due {
		(*notify)()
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
