package vnode

import (
	"maps"

	"github.com/sheaf-go/sheaf/internal/partition/access"
)

// deliverSource decides about a batch of one source. An instance sends none, but programs that run the rules of v0.1.0 themselves do.
func (r *Rules) deliverSource(h *Header) Step {
	switch {
	case h.Version > r.view.Assignment.Version:
		return r.hold()
	case h.Sender != r.view.ReaderOf(h.Origin):
		// A former reader may not know this assignment yet; once it does, it sends nothing. So a batch with this version is
		// forged.
		return Step{Foreign: h.Version == r.view.Assignment.Version}
	}
	at := r.appliedOf(h)
	if h.Version < r.steady {
		return Step{Reply: r.reply(Stale, h, at)}
	}
	if h.Barrier.IsZero() && h.To <= at {
		return Step{Reply: r.reply(Took, h, at)} // a question for this vnode's position, or a repeated batch
	}
	if r.wakes && !h.Barrier.IsZero() && h.Epoch > r.view.Epoch {
		r.stopped = true // until a record arrives
		return r.hold()
	}
	if !h.Barrier.IsZero() && r.raise(h.Barrier) && r.holding {
		step := r.hold()
		step.Release, r.holding = true, false
		return step
	}
	if r.stopped {
		return r.hold()
	}
	aligning := !r.open.IsZero()
	if aligning && r.got[h.Origin] && h.Barrier != r.open {
		return r.hold()
	}
	switch {
	case h.From > at:
		return Step{Reply: r.reply(Gap, h, at)}
	case !h.Barrier.IsZero() && at > h.To:
		return Step{Reply: r.reply(Ahead, h, at)}
	}
	step := r.take(h, at)
	if aligning && h.Barrier == r.open {
		r.got[h.Origin] = true
		r.align(&step)
	}
	return step
}

// NewQueries returns the queries of one vnode. The function late sends a query to the vnode as a
// message. It is called for a query that must see events which the vnode has not taken yet: they are in
// its mailbox or in flight.
//
// Deprecated: Use sheaf.Instance.Get. An instance gives each vnode a queue of its own.
func NewQueries[K Key, S any](late func(*Query[K, S])) *Queries[K, S] {
	return &Queries[K, S]{access.NewQueue(func(x access.Query) { late(x.(untypedQuery[K, S]).of) })}
}

// Equal reports whether p and q are equal.
//
// Deprecated: Use [maps.Equal].
func (p Positions) Equal(q Positions) bool { return maps.Equal(p, q) }

// IsZero reports whether s is the empty slice.
//
// Deprecated: Compare it with the zero SliceID.
func (s SliceID) IsZero() bool { return s == SliceID{} }

// Upsert returns the state of k for the caller to change, marks it changed, and reports whether k
// existed. A new key starts with a zero state.
//
// Deprecated: Change states through the Update of a sheaf.App. Its vnodes do not call this method.
func (s *Slice[K, S]) Upsert(hash uint64, k K) (state *S, existed bool) {
	return s.upsert(new(Place[K, S]), hash, k)
}
