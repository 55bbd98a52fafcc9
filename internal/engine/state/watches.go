package state

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/sheaf-go/sheaf/internal/base/idleclock"
	"github.com/sheaf-go/sheaf/internal/engine/local"
	"github.com/sheaf-go/sheaf/internal/engine/wire"
	"github.com/sheaf-go/sheaf/internal/partition/access"
	"github.com/sheaf-go/sheaf/vnode"
)

// A caller that waits for an entity asks its owner to say when that key changes. This is only a hint
// for when to read again, and may come without a change. This file asks, and watches_held.go answers.
//
// A hint may be lost, and an owner may fall silent. So the caller renews its watch, and the vnode says
// that the key is unchanged. That reads no state, and so needs no table. Any other outcome ends the
// wait, and the read that follows finds out what has happened.

const (
	// watchTime is how long an owner holds the watch of another member that is not renewed.
	watchTime = 30 * time.Second
	// renewAfter bounds the delay after a lost hint, together with renewPatience. That must be well within the grace
	// of a presence: if a late join has taken its link, its client has only that long to take it back (I36).
	renewAfter    = 8 * time.Second
	renewPatience = 2 * time.Second
)

// watch is the caller's side of one.
type watch struct {
	reads *Reads
	lasts context.Context // ends with a stop, a move, or a change on this instance
	due   time.Time       // of the next renewal
	query wire.Query

	// These are nil if this instance is the owner.
	ask     func(wire.Query)
	answers *local.Inbox[wire.Answer]
}

// Watch begins to watch a key, until stop is called. The function wait returns once the key may differ
// from what a read after Watch has found, its owner is silent, or the context has ended.
func (rs *Reads) Watch(k any) (wait func(context.Context), stop func()) {
	hash, _ := rs.types.hashKey(k) // the read reports a key that is too long
	v := vnode.Of(hash, rs.process.Capacity())
	lasts, cancel := context.WithCancel(rs.whileRouted())
	w := &watch{reads: rs, lasts: lasts, due: time.Now().Add(renewAfter), query: wire.Query{Vnode: v}}

	if rs.newest.Load().Owns(v) {
		context.AfterFunc(lasts, rs.queues[v].Watches.Add(hash, &access.Watch{Notify: cancel}))
		return w.wait, cancel
	}

	pid := rs.routing.Route().PIDs[v]
	if pid == nil || pid.Address == rs.process.Self().Instance {
		cancel() // the vnode is moving
		return w.wait, cancel
	}
	w.query.Ticket, w.answers = rs.finds.put()
	w.query.Key = rs.types.encodeKey(k)
	w.query.Watch = true
	w.ask = func(q wire.Query) { rs.system.Send(pid, q) }
	context.AfterFunc(lasts, func() { rs.finds.drop(w.query.Ticket) })

	// The read follows on the same connection, so the owner has the watch first.
	w.ask(w.query)
	return w.wait, cancel
}

func (w *watch) wait(ctx context.Context) {
	for w.next(ctx, time.Until(w.due)) == silence && w.renew(ctx) {
	}
}

// word is what a watch hears.
type word int

const (
	silence word = iota
	unchanged
	over // the key may have changed, or the wait has ended for another reason
)

// next waits for a word, for some time at most.
func (w *watch) next(ctx context.Context, most time.Duration) word {
	var answered <-chan struct{}
	if w.answers != nil {
		answered = w.answers.Woken()
	}
	silent := make(chan struct{})
	timer := time.AfterFunc(most, func() {
		idleclock.Of(w.lasts).Wait(w.lasts) // no hint is lost in the time that a test skips
		close(silent)
	})
	defer timer.Stop()

	for {
		select {
		case <-silent:
			return silence
		case <-w.lasts.Done():
			return over
		case <-ctx.Done():
			return over
		case <-answered:
		}
		switch all := w.answers.Take(nil); {
		case slices.ContainsFunc(all, func(x wire.Answer) bool { return !x.Unchanged }):
			return over
		case len(all) > 0: // a token may outlast its message
			return unchanged
		}
	}
}

// renew reports whether the vnode still runs, and still has the watch.
func (w *watch) renew(ctx context.Context) bool {
	w.due = time.Now().Add(renewAfter)
	if w.answers != nil {
		q := w.query
		q.Renews = true
		w.ask(q)
		return w.next(ctx, renewPatience) == unchanged
	}

	ctx, cancel := context.WithTimeout(ctx, renewPatience)
	defer cancel()
	_, err := w.reads.lookFor(ctx, w.query, func(access.Slice) (looked, error) { return looked{}, nil })
	return err == nil // after a change, the next wait ends at once
}

// WatchHere is Watch on an instance that owns all vnodes. No hint is lost there, so it is not renewed.
// See [access.Watch] for wants.
func (rs *Reads) WatchHere(k any, wants func(state any) bool) (wait func(context.Context), stop func()) {
	hash, _ := rs.types.hashKey(k) // the read reports a key that is too long
	changed := make(chan struct{})
	watches := &rs.queues[vnode.Of(hash, rs.process.Capacity())].Watches
	stop = watches.Add(hash, &access.Watch{Wants: wants, Notify: func() { close(changed) }})
	return func(ctx context.Context) {
		select {
		case <-changed:
		case <-rs.process.Context().Done():
		case <-ctx.Done():
		}
	}, stop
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
