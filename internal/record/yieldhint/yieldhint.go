// Package yieldhint is the hint with which a writer asks a busy coordinator to leave it the next record.
//
// The writer overwrites one object, and deletes it when it is done. The object decides nothing, so
// it may be lost, stale, damaged or ignored: that costs only time.
package yieldhint

import (
	"context"
	"encoding/json"
	"sync"
	"time"

	"github.com/google/uuid"
)

// Key is that of the object.
const Key = "note/knock"

// RequestTime bounds each request for the object.
const RequestTime = 2 * time.Second

// again is the least time between two hints of a writer. It repeats its hint, since another
// writer may have deleted it, or the pause may have been too short.
const again = time.Second

// Hint is the content of the object. The zero Hint is none.
type Hint struct {
	ID   uuid.UUID     `json:"id"`   // a coordinator pauses once for each
	Term uint64        `json:"term"` // the coordinators of other terms ignore it
	Try  time.Duration `json:"try"`  // how long the writer's last try took
}

// Decode returns the hint in an object; none if that is damaged.
func Decode(object []byte) Hint {
	var k Hint
	if json.Unmarshal(object, &k) != nil {
		return Hint{}
	}
	return k
}

// Store is what an [Asker] needs of a store.
type Store interface {
	Put(ctx context.Context, key string, data []byte) error
	Delete(ctx context.Context, key string) error
}

// Asker writes the hints of one writer. It is safe for concurrent use.
type Asker struct {
	Store Store

	mu   sync.Mutex // guards last; not held during requests
	last time.Time  // of the last hint; zero before the first
}

// Lost is called after each try that has lost to a record of a term. It writes a hint if that is due.
func (k *Asker) Lost(ctx context.Context, term uint64, try time.Duration) {
	if !k.takeTurn() {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, RequestTime)
	defer cancel()
	if object, err := json.Marshal(Hint{ID: uuid.New(), Term: term, Try: try}); err == nil {
		_ = k.Store.Put(ctx, Key, object) // without it the writer only races
	}
}

func (k *Asker) takeTurn() bool {
	k.mu.Lock()
	defer k.mu.Unlock()
	if time.Since(k.last) < again {
		return false
	}
	k.last = time.Now()
	return true
}

// Withdraw lets the coordinator continue, also after ctx has ended. Without a hint it does nothing.
func (k *Asker) Withdraw(ctx context.Context) {
	k.mu.Lock()
	asked := !k.last.IsZero()
	k.mu.Unlock()
	if !asked {
		return
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), RequestTime)
	defer cancel()
	_ = k.Store.Delete(ctx, Key) // one that stays costs one pause
}
