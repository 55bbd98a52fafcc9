package local

import (
	"sync/atomic"

	"github.com/sheaf-go/sheaf/vnode"
)

// Rests knows the vnodes of this instance whose sealed slices are their states. They hear of no attempt and of few records, so an epoch costs
// nothing for them.
type Rests struct {
	system *System
	view   atomic.Pointer[vnode.View] // newest that was published
	vnodes []atomic.Pointer[Rest]     // nil for those that do not rest
}

// Rest describes a vnode that rests. It is immutable.
type Rest struct {
	Tip   vnode.SliceID
	Until vnode.Millis // no wake-up is earlier
	Sizes vnode.Sizes
}

// Resting tells the checkpointer of vnodes that rest in an attempt without having heard of it.
type Resting struct {
	Attempt vnode.Attempt
	Heard   vnode.Epoch // they have the state of this epoch
	Vnodes  vnode.Set
}

func newRests(system *System, vnodes int) *Rests {
	return &Rests{system: system, vnodes: make([]atomic.Pointer[Rest], vnodes)}
}

// Begin records that a vnode rests.
func (r *Rests) Begin(v vnode.ID, rest *Rest) { r.vnodes[v].Store(rest) }

// End records that it no longer does, and returns the newest view.
func (r *Rests) End(v vnode.ID) *vnode.View {
	r.vnodes[v].Store(nil)
	return r.view.Load()
}

// Under returns the rest of a vnode, if that lasts under a view: it has the vnode's slice, and its time makes no wake-up due (I14).
func (r *Rests) Under(w *vnode.View, v vnode.ID) *Rest {
	isForAll := w.Over || len(w.Drops) > 0
	if rest := r.vnodes[v].Load(); rest != nil && rest.Tip == w.Tips[v] && !w.Concerns(rest.Until) && !isForAll {
		return rest
	}
	return nil
}

// Publish sends the view of a new record to the vnodes that it may concern.
func (r *Rests) Publish(k *Known) {
	old, w := r.view.Swap(k.View), k.View
	if old == nil || old.Assignment.Version != w.Assignment.Version || old.LastGeneration != w.LastGeneration || len(old.Generations) != len(w.Generations) {
		r.system.TellVnodes(w)
		return
	}
	for _, v := range k.Owned {
		if r.Under(w, v) == nil {
			r.system.TellVnode(v, w)
		}
	}
}
