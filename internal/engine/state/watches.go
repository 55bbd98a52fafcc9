package state

import (
	"context"
	"sync"
	"time"

	"github.com/sheaf-go/sheaf/internal/engine/wire"
	"github.com/sheaf-go/sheaf/internal/partition/access"
	"github.com/sheaf-go/sheaf/vnode"
)

// A caller that waits for an entity asks its owner to say when that key changes. This is only a hint
// for when to read again. It may come without a change.

// watchTime ends each watch. It bounds the delay after a lost hint, and what an owner keeps for a
// caller that has gone.
const watchTime = 30 * time.Second

// Watch begins to watch a key, until stop is called. The function wait returns once the key may differ
// from what a read after Watch has found, or its context has ended.
func (rs *Reads) Watch(k any) (wait func(context.Context), stop func()) {
	lasts, cancel := context.WithTimeout(rs.whileRouted(), watchTime)
	var answered <-chan struct{}
	wait = func(ctx context.Context) {
		select {
		case <-answered:
		case <-lasts.Done():
		case <-ctx.Done():
		}
	}

	hash, _ := rs.types.hashKey(k) // the read reports a key that is too long
	v := vnode.Of(hash, rs.process.Capacity())
	if rs.newest.Load().Owns(v) {
		context.AfterFunc(lasts, rs.queues[v].Watches.Add(hash, &access.Watch{Notify: cancel}))
		return wait, cancel
	}

	pid := rs.routing.Route().PIDs[v]
	if pid == nil || pid.Address == rs.process.Self().Instance {
		cancel() // the vnode is moving
		return wait, cancel
	}
	// The read follows on the same connection, so the owner has the watch first.
	ticket, answers := rs.finds.put()
	context.AfterFunc(lasts, func() { rs.finds.drop(ticket) })
	rs.system.Send(pid, wire.Query{Ticket: ticket, Vnode: v, Key: rs.types.encodeKey(k), Watch: true})
	answered = answers.Woken()
	return wait, cancel
}

// WatchHere is Watch on an instance that owns all vnodes. See [access.Watch] for wants.
func (rs *Reads) WatchHere(k any, wants func(state any) bool) (wait func(context.Context), stop func()) {
	hash, _ := rs.types.hashKey(k) // the read reports a key that is too long
	changed := make(chan struct{})
	watches := &rs.queues[vnode.Of(hash, rs.process.Capacity())].Watches
	stop = watches.Add(hash, &access.Watch{Wants: wants, Notify: func() { close(changed) }})
	return func(ctx context.Context) {
		select {
		case <-changed:
		case <-time.After(watchTime):
		case <-rs.process.Context().Done():
		case <-ctx.Done():
		}
	}, stop
}

// watchFor takes the watch of another member.
func (rs *Reads) watchFor(peer string, q wire.Query) {
	lasts, cancel := context.WithTimeout(rs.whileRouted(), watchTime)
	context.AfterFunc(lasts, func() { rs.peers.Tell(peer, wire.Answer{Ticket: q.Ticket, Last: true}) })
	k, err := rs.types.decodeKey(q.Key)
	if err != nil || !rs.newest.Load().Owns(q.Vnode) {
		cancel()
		return
	}
	hash, _ := rs.types.hashKey(k) // a key that could be decoded is not too long
	context.AfterFunc(lasts, rs.queues[q.Vnode].Watches.Add(hash, &access.Watch{Notify: cancel}))
}

// routePeriod lets one goroutine look at the news for all watches.
type routePeriod struct {
	mu  sync.Mutex // guards ctx
	ctx context.Context
}

// whileRouted returns a context that ends when a vnode moves, or a member is connected again.
func (rs *Reads) whileRouted() context.Context {
	rs.routed.mu.Lock()
	defer rs.routed.mu.Unlock()
	if ctx := rs.routed.ctx; ctx != nil && ctx.Err() == nil {
		return ctx
	}
	version, connects := rs.newest.Load().View.Assignment.Version, rs.peers.Connects()
	ctx, cancel := context.WithCancel(rs.process.Context())
	rs.routed.ctx = ctx
	rs.process.Background(func(ctx context.Context) {
		defer cancel()
		_ = rs.process.Await(ctx, func() bool {
			return rs.newest.Load().View.Assignment.Version != version || rs.peers.Connects() != connects
		})
	})
	return ctx
}
