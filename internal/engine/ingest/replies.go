package ingest

import (
	"maps"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/sheaf-go/sheaf/internal/base/errkind"
	"github.com/sheaf-go/sheaf/internal/engine/cluster"
	"github.com/sheaf-go/sheaf/internal/engine/local"
	"github.com/sheaf-go/sheaf/internal/engine/wire"
	"github.com/sheaf-go/sheaf/vnode"
)

// Replies passes the replies of vnodes on to the sources and producers that sent the events.
type Replies struct {
	process  *local.Process
	peers    *cluster.Peers
	declared []error
	mu       sync.Mutex                        // held while origins is replaced
	origins  atomic.Pointer[map[string]origin] // by name; the map is replaced, not changed

	writing sync.RWMutex        // guards writers
	writers map[origin]struct{} // origins that may have unsealed events
}

// origin is the dealer, which has the empty name, or a producer of this process.
type origin interface {
	// replied takes a vnode's reply.
	replied(r vnode.Reply)
	// written names the newest event that the program has sent to a vnode, and makes sure that the event does not wait for others.
	// It returns false if there is none that a read must wait for.
	written(v vnode.ID) (w vnode.Written, some bool)
}

func newReplies(p *local.Process, peers *cluster.Peers, declared []error) *Replies {
	r := &Replies{process: p, peers: peers, declared: declared, writers: map[origin]struct{}{}}
	r.origins.Store(&map[string]origin{})
	return r
}

// Deliver sends a vnode's reply to the process that sent the events. If that process is not known here, the reply is dropped
// and the process asks again.
func (r *Replies) Deliver(x vnode.Reply) {
	if x.To == r.process.Sender() {
		r.DeliverHere(x)
	} else if id, known := r.peers.InstanceOf(x.To); known {
		for i := range x.Answers {
			x.Answers[i].Refused = portable(x.Answers[i].Refused, r.declared)
		}
		part, most := x, min(r.peers.MaxFrame(id), wire.CommonFrame)
		for n := wire.Fitting(x.Answers, most); n < len(x.Answers); n = wire.Fitting(x.Answers, most) {
			part.Answers, x.Answers = x.Answers[:n], x.Answers[n:]
			before := x.Answers[0].Position - 1 // a part says nothing of later events: their callers would take the answers for lost
			part.Applied, part.Sealed = min(x.Applied, before), min(x.Sealed, before)
			r.peers.Tell(id, part)
		}
		r.peers.Tell(id, x)
	}
}

// portable returns a refusal for another member, in which errors.Is finds what it would find on this one. But kinds go
// by texts, and an error "closed" of the program must not tell its caller that the producer is.
func portable(refusal error, declared []error) error {
	if refusal == nil {
		return nil
	}
	causes := errkind.Without(errkind.Causes(refusal), errkind.OfOneRequest())
	return errkind.Portable(refusal, slices.Concat(declared, causes))
}

// DeliverHere passes a reply to its source or producer if that runs in this process.
func (r *Replies) DeliverHere(x vnode.Reply) {
	if o := (*r.origins.Load())[x.Origin]; o != nil {
		o.replied(x)
	}
}

// Unsent records why an event whose sender waits was left out of a batch. Its vnode refuses it, but
// does not know the reason.
func (r *Replies) Unsent(h *vnode.Header, v vnode.ID, position uint64, why error) {
	if p, asks := (*r.origins.Load())[h.Origin].(asker); asks {
		p.unsent(h.Generation, v, position, why)
	}
}

var _ asker = (*Producer)(nil)

// asker is an origin whose program may wait for answers.
type asker interface {
	unsent(generation uint64, v vnode.ID, position uint64, why error)
}

// setOrigin sets the source or producer that takes the replies for a name; nil removes it.
func (r *Replies) setOrigin(name string, o origin) {
	r.mu.Lock()
	defer r.mu.Unlock()
	next := maps.Clone(*r.origins.Load())
	r.setWriter(next[name], false)
	next[name] = o
	if o == nil {
		delete(next, name)
	}
	r.origins.Store(&next)
}

// setWriter says whether an origin may have unsealed events. Reads ask only those, so idle producers cost them nothing.
func (r *Replies) setWriter(o origin, writes bool) {
	r.writing.Lock()
	defer r.writing.Unlock()
	if writes {
		r.writers[o] = struct{}{}
	} else {
		delete(r.writers, o)
	}
}

// Written names the events that producers and resumable producers of this process have sent to a vnode. A read names them, and the
// vnode answers once it has taken them ([vnode.Rules.Shows]): so a program sees what it wrote.
func (r *Replies) Written(v vnode.ID) (all []vnode.Written) {
	r.writing.RLock()
	writers := slices.Collect(maps.Keys(r.writers))
	r.writing.RUnlock()
	for _, o := range writers {
		if w, some := o.written(v); some {
			all = append(all, w)
		}
	}
	return all
}
