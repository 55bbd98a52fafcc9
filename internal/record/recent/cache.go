// Package recent keeps the bytes that a member has just written to its bucket or read from it, for the
// readers of sealed states and messages. Records and segments never change, so no entry is ever out of date.
package recent

import (
	"bytes"
	"context"
	"sync"
	"sync/atomic"

	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/internal/record/layout"
)

// The cache holds about mostBytes, and then drops the entries that were not used for longest.
const (
	mostBytes  = 16 << 20
	largest    = 2 << 20 // a larger entry would push out too many others
	entryBytes = 200     // besides its data
)

// Cache stays empty until a reader first uses it. A nil Cache keeps nothing.
type Cache struct {
	used atomic.Bool

	mu         sync.Mutex // guards the fields below
	young, old map[place][]byte
	bytes      int // of the young entries; at half of mostBytes they become the old ones
}

// place is a part of an object; all of it with the zero range.
type place struct {
	key  string
	part backend.Range
}

// Writing returns objects that keep what they create.
func (c *Cache) Writing(objects backend.Objects) backend.Objects {
	if c == nil {
		return objects
	}
	return writer{objects, c}
}

// Written returns objects whose reads of a range skip the bucket if the object was just written.
func (c *Cache) Written(objects backend.Objects) backend.Objects {
	if c == nil {
		return objects
	}
	return reader{objects, c, false}
}

// Reading is Written, and also keeps what it reads. Call Clear if that turns out to be damaged.
func (c *Cache) Reading(objects backend.Objects) backend.Objects {
	if c == nil {
		return objects
	}
	return reader{objects, c, true}
}

// Clear drops all entries.
func (c *Cache) Clear() {
	if c == nil {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.young, c.old = nil, nil
}

func (c *Cache) keep(at place, data []byte) {
	if len(data) > largest || !c.used.Load() {
		return
	}
	data = bytes.Clone(data)
	c.mu.Lock()
	defer c.mu.Unlock()
	c.add(at, data)
}

// add needs the lock.
func (c *Cache) add(at place, data []byte) {
	if c.young == nil || c.bytes > mostBytes/2 {
		c.old = c.young
		c.young = map[place][]byte{}
		c.bytes = 0
	}
	c.young[at] = data
	c.bytes += len(data) + entryBytes
}

// find returns an entry, which must not be changed; nil if there is none.
func (c *Cache) find(at place) []byte {
	c.mu.Lock()
	defer c.mu.Unlock()
	if data := c.young[at]; data != nil {
		return data
	}
	data := c.old[at]
	if data != nil {
		c.add(at, data)
	}
	return data
}

type writer struct {
	backend.Objects
	cache *Cache
}

func (w writer) ReadsDurable() bool { return layout.ReadsDurable(w.Objects) }

func (w writer) Create(ctx context.Context, key string, data []byte) error {
	err := w.Objects.Create(ctx, key, data)
	if err == nil {
		w.cache.keep(place{key: key}, data)
	}
	return err
}

type reader struct {
	backend.Objects
	cache *Cache
	keeps bool
}

func (r reader) Get(ctx context.Context, key string, part backend.Range) ([]byte, error) {
	r.cache.used.Store(true)
	whole, end := r.cache.find(place{key: key}), part.Offset+part.Size
	if part.Size > 0 && part.Offset >= 0 && end <= int64(len(whole)) {
		return bytes.Clone(whole[part.Offset:end]), nil
	}
	if !r.keeps || part.Size <= 0 {
		return r.Objects.Get(ctx, key, part)
	}
	if data := r.cache.find(place{key, part}); data != nil {
		return bytes.Clone(data), nil
	}
	data, err := r.Objects.Get(ctx, key, part)
	if err == nil {
		r.cache.keep(place{key, part}, data)
	}
	return data, err
}
