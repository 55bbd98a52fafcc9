package ingest

import (
	"context"
	"slices"

	"github.com/sheaf-go/sheaf/vnode"
)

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

func (t *target[K, E]) recipients() recipients[K, E] {
	return recipients[K, E]{list: vnode.KeyList[K, E]{KeysOf: t.keysOf}, keys: t.keys, capacity: t.process.Capacity()}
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
		if !slices.ContainsFunc(r.all, func(x recipient) bool { return x.vnode == v }) {
			r.all = append(r.all, recipient{v, hash})
		}
	}
	return r.all, nil
}

// dealToAll is dealOut and dealAgain for events that may have several keys. Each event goes to the buffers of all its vnodes, or to none
// yet: the source's position, and so its cut, never lies within an event.
func (s *source[K, E]) dealToAll(ctx context.Context) {
	for i := range s.chunk.events {
		at := s.chunk.positions[i]
		to, err := s.to.of(s.chunk.events[i])
		if err != nil {
			if s.advance(i); i == 0 {
				s.reject(err)
			}
			return
		}
		if len(to) == 0 && s.times.of != nil {
			s.advance(i)
			s.rules.See(s.times.allowed(s.chunk.events[:1])) // no vnode will accept it
			s.advance(1)
			return
		}
		to = slices.DeleteFunc(to, func(r recipient) bool { return !s.rules.Takes(r.vnode, at) })
		for _, r := range to {
			if !s.hasRoom(r.vnode, at) && !s.makeRoom(ctx, r.vnode, i, at) {
				return
			}
		}
		for _, r := range to {
			s.again.count(at <= s.rules.High())
			s.buffers[r.vnode].Append(s.chunk.events[i], r.hash, at)
		}
	}
	s.advance(len(s.chunk.events))
}

// hasRoom reports whether v's buffer has room for an event at a position.
func (s *source[K, E]) hasRoom(v vnode.ID, at uint64) bool {
	b := &s.buffers[v]
	return len(b.Items) < s.batch && at-b.Base <= vnode.MaxOffset
}
