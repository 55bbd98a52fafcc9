package dispatch

import (
	"context"
	"fmt"
	"sync"
)

// requestCache reads the requests of calls from their entities. A read copies all that is pending, so it
// keeps those of an entity with many calls for a moment: otherwise n tries would copy n² of them.
type requestCache struct {
	mu    sync.Mutex // guards the fields below
	byKey map[string]*reading
	bytes int
}

// reading is the read of one entity.
type reading struct {
	done chan struct{} // closed once the fields below are set
	byID Requests
}

const (
	manyCalls        = 8
	mostRequestBytes = 32 << 20
)

// of returns the request of a call; nil if the live state of its entity lacks it.
func (all *requestCache) of(ctx context.Context, key, id string, env *environment) (*Request, error) {
	// Share the read that another try has begun.
	all.mu.Lock()
	shared := all.byKey[key]
	own := &reading{done: make(chan struct{})}
	if shared == nil {
		all.byKey = setIn(all.byKey, key, own)
	}
	all.mu.Unlock()
	if shared != nil {
		select {
		case <-shared.done:
		case <-ctx.Done():
			return nil, fmt.Errorf("read its entity: %w", ctx.Err())
		}
		if r := shared.byID[id]; r != nil {
			return r, nil
		}
	}

	// The call may be newer than the shared read.
	found, err := env.Requests(ctx, key, false)
	own.byID = found
	close(own.done)
	all.keep(key, own)
	if err != nil {
		return nil, fmt.Errorf("read its entity: %w", err)
	}
	return own.byID[id], nil
}

func (all *requestCache) keep(key string, r *reading) {
	size := 0
	for _, x := range r.byID {
		size += len(x.Body) + 100
	}
	all.mu.Lock()
	defer all.mu.Unlock()
	if len(r.byID) < manyCalls || all.bytes+size > mostRequestBytes {
		delete(all.byKey, key)
		return
	}
	all.byKey = setIn(all.byKey, key, r)
	all.bytes += size
}

// drop lets the next try of an entity read it again. Its bytes count until forget.
func (all *requestCache) drop(key string) {
	all.mu.Lock()
	defer all.mu.Unlock()
	delete(all.byKey, key)
}

// forget drops all that is kept.
func (all *requestCache) forget() {
	all.mu.Lock()
	defer all.mu.Unlock()
	all.byKey, all.bytes = nil, 0
}
