package state

import (
	"sync"

	"github.com/sheaf-go/sheaf/vnode"
)

// loadsPerEpoch is how many bytes of its vnodes an owner lets readers load from the store in one epoch.
// Each reader decodes a whole vnode for one entity, so further ones had better wait for the commit.
const loadsPerEpoch = 4 * smallInBucket

// loadBudget counts those bytes. Its zero value is ready.
type loadBudget struct {
	mu    sync.Mutex // guards the fields below
	epoch vnode.Epoch
	spent int
}

// take reports whether a reader may load so many bytes while an epoch is the newest.
func (b *loadBudget) take(size int, sealed vnode.Epoch) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	if sealed > b.epoch {
		b.epoch = sealed
		b.spent = 0
	}
	if b.spent+size > loadsPerEpoch {
		return false
	}
	b.spent += size
	return true
}
