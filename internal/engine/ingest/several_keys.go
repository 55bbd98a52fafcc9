package ingest

import (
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

// dealToAll gives each event to all of its vnodes, so that no cut lies within an event. It returns the number of events before the first with an
// invalid key, and how many it gave again.
func (d *dealer[K, E]) dealToAll(s *source[K, E], c chunk[E]) (n int, again uint64, err error) {
	for i := range c.events {
		to, err := d.to.of(c.events[i])
		if err != nil {
			return i, again, err
		}
		if d.see(s, c.events[i:i+1]); len(to) == 0 && d.times.of != nil {
			s.stream.See(d.times.allowed(c.events[i : i+1])) // no vnode will accept it
			d.want()
		}
		for _, r := range to {
			again += d.out.add(s.stream, r.vnode, c.events[i], r.hash, c.positions[i])
		}
	}
	return len(c.events), again, nil
}
