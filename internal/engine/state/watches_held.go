package state

import (
	"context"
	"math"
	"sync"
	"sync/atomic"
	"time"

	"github.com/sheaf-go/sheaf/internal/base/idleclock"
	"github.com/sheaf-go/sheaf/internal/engine/wire"
	"github.com/sheaf-go/sheaf/internal/partition/access"
	"github.com/sheaf-go/sheaf/vnode"
)

// heldWatches are those of other members. Each ends after watchTime unless it is renewed (I8).
type heldWatches struct {
	mu  sync.Mutex // guards all
	all map[watchName]*heldWatch
}

type watchName struct {
	peer   string
	ticket uint64
}

type heldWatch struct {
	lasts     context.Context
	cancel    context.CancelFunc
	expiry    *time.Timer
	renewedAt atomic.Pointer[time.Time] // by the idle clock
}

func (w *heldWatch) prolong() {
	w.renewedAt.Store(new(idleclock.Of(w.lasts).Now()))
	w.expiry.Reset(watchTime)
}

// expire ends a watch that has had its time. What a test skips does not count, since no renewal comes then.
func (w *heldWatch) expire() {
	clock := idleclock.Of(w.lasts)
	clock.Wait(w.lasts)
	if left := watchTime - clock.Since(*w.renewedAt.Load()); left > 0 && w.lasts.Err() == nil {
		w.expiry.Reset(left)
		return
	}
	w.cancel()
}

func (h *heldWatches) put(name watchName, w *heldWatch) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.all == nil {
		h.all = map[watchName]*heldWatch{}
	}
	h.all[name] = w
}

func (h *heldWatches) get(name watchName) *heldWatch {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.all[name]
}

func (h *heldWatches) drop(name watchName) {
	h.mu.Lock()
	defer h.mu.Unlock()
	delete(h.all, name)
}

// watchFor takes the watch of another member, and answers when that ends.
func (rs *Reads) watchFor(peer string, q wire.Query) {
	name := watchName{peer, q.Ticket}
	lasts, cancel := context.WithCancel(rs.whileRouted())
	w := &heldWatch{lasts: lasts, cancel: cancel}
	w.expiry = time.AfterFunc(math.MaxInt64, w.expire) // it must not run before it has its fields
	w.prolong()
	rs.held.put(name, w)
	context.AfterFunc(lasts, func() {
		rs.peers.Tell(peer, wire.Answer{Ticket: name.ticket, Last: true})
		w.expiry.Stop()
		rs.held.drop(name)
	})

	k, err := rs.types.decodeKey(q.Key)
	if err != nil || !rs.newest.Load().Owns(q.Vnode) {
		cancel()
		return
	}
	hash, _ := rs.types.hashKey(k) // a key that could be decoded is not too long
	context.AfterFunc(lasts, rs.queues[q.Vnode].Watches.Add(hash, &access.Watch{Notify: cancel}))
}

// renewFor prolongs the watch of another member, and says whether its key is unchanged.
func (rs *Reads) renewFor(peer string, q wire.Query) {
	tell := func(isUnchanged bool) {
		rs.peers.Tell(peer, wire.Answer{Ticket: q.Ticket, Last: true, Unchanged: isUnchanged})
	}
	w := rs.held.get(watchName{peer, q.Ticket})
	if w == nil { // the watch or its hint was lost
		tell(false)
		return
	}
	w.prolong()

	// The vnode itself answers, so that one which is stuck or gone does not pass for idle.
	rs.queues[q.Vnode].Ask(&query{
		Run:  func(access.Slice, *vnode.View) { tell(w.lasts.Err() == nil) },
		Lost: func() { tell(false) },
	})
}
