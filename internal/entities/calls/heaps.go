package calls

import "container/heap"

// ranked is a heap whose elements know their places, so that any of them can be removed.
type ranked[T any] struct {
	all   []*T
	rank  func(*T) int64  // the lowest is first
	place func(*T) *int32 // its index, while it is in the heap
}

func (h *ranked[T]) add(x *T)    { heap.Push(h, x) }
func (h *ranked[T]) remove(x *T) { heap.Remove(h, int(*h.place(x))) }

// first returns the element with the lowest rank; nil if there is none.
func (h *ranked[T]) first() *T {
	if len(h.all) == 0 {
		return nil
	}
	return h.all[0]
}

// The methods below implement [heap.Interface].

func (h *ranked[T]) Len() int           { return len(h.all) }
func (h *ranked[T]) Less(i, j int) bool { return h.rank(h.all[i]) < h.rank(h.all[j]) }

func (h *ranked[T]) Swap(i, j int) {
	h.all[i], h.all[j] = h.all[j], h.all[i]
	*h.place(h.all[i]) = int32(i)
	*h.place(h.all[j]) = int32(j)
}

func (h *ranked[T]) Push(element any) {
	x := element.(*T)
	*h.place(x) = int32(len(h.all))
	h.all = append(h.all, x)
}

func (h *ranked[T]) Pop() any {
	last := len(h.all) - 1
	x := h.all[last]
	h.all[last] = nil
	h.all = h.all[:last]
	if last == 0 && cap(h.all) > 1024 {
		h.all = nil // frees the room of a backlog
	}
	return x
}

func callsByAge() ranked[Call] {
	return ranked[Call]{
		rank:  func(c *Call) int64 { return int64(c.since) },
		place: func(c *Call) *int32 { return &c.ageAt },
	}
}

func callsByExpiry() ranked[Call] {
	return ranked[Call]{
		rank:  func(c *Call) int64 { return int64(c.from) },
		place: func(c *Call) *int32 { return &c.expiryAt },
	}
}

func callsByPause() ranked[Call] {
	return ranked[Call]{
		rank:  func(c *Call) int64 { return int64(c.due) },
		place: func(c *Call) *int32 { return &c.pauseAt },
	}
}

func groupsByNeed() ranked[group] {
	return ranked[group]{
		rank:  func(g *group) int64 { return int64(g.need) },
		place: func(g *group) *int32 { return &g.heldAt },
	}
}
