// Package shared lets many goroutines use a value that only one of them computes.
package shared

import (
	"sync"
	"sync/atomic"
)

// Values has a value for each key that a [Holder] holds, and so at most one for each holder. The zero
// Values works, for many goroutines at once.
type Values[K comparable, V any] struct {
	mu sync.Mutex // guards of, and the holders of each entry
	of map[K]*entry[K, V]
}

type entry[K comparable, V any] struct {
	key     K
	holders int
	value   func() V
}

// Holder holds one key at a time. One goroutine uses it, and releases it at the end. Any other may
// release it meanwhile.
type Holder[K comparable, V any] struct {
	values *Values[K, V]
	held   atomic.Pointer[entry[K, V]] // nil if it holds no key
}

// Holder returns a holder that holds no key yet.
func (vs *Values[K, V]) Holder() *Holder[K, V] { return &Holder[K, V]{values: vs} }

// Hold returns the value of a key, and holds that key in place of the one before. Only the first
// holder of a key computes its value; the others wait for it.
func (h *Holder[K, V]) Hold(key K, compute func() V) V {
	next := h.values.join(key, compute)
	h.Release()
	h.held.Store(next)
	return next.value()
}

// Release ends the hold on a key, if there is one.
func (h *Holder[K, V]) Release() {
	if held := h.held.Swap(nil); held != nil {
		h.values.leave(held)
	}
}

func (vs *Values[K, V]) join(key K, compute func() V) *entry[K, V] {
	vs.mu.Lock()
	defer vs.mu.Unlock()
	if vs.of == nil {
		vs.of = map[K]*entry[K, V]{}
	}
	e := vs.of[key]
	if e == nil {
		e = &entry[K, V]{key: key, value: sync.OnceValue(compute)}
		vs.of[key] = e
	}
	e.holders++
	return e
}

func (vs *Values[K, V]) leave(e *entry[K, V]) {
	vs.mu.Lock()
	defer vs.mu.Unlock()
	e.holders--
	if e.holders == 0 {
		delete(vs.of, e.key)
	}
}
