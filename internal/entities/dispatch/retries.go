package dispatch

import (
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/sheaf-go/sheaf/internal/entities/pending"
)

// A command that has a fault is tried again by a wake-up of its entity. That goes by the app's time, which may wait
// for a source, or for this very command. Nor does a held entity try it. So each notice of such a command names the
// time of the next, and a term gives the entity an order if that notice is overdue.
//
// The entity then sends a notice for each command that still waits, so the status and Close do not forget it.

// retryPatience is how long a notice may take, and how often a term looks for those that are overdue. So a retry is
// about twice that late, which is well within [forgetAfter].
const retryPatience = 5 * time.Second

// retries has the times at which a term expects the next tries of the commands that are no holders.
type retries struct {
	mu        sync.Mutex     // guards the fields below
	expected  map[item]int64 // in milliseconds since 1970
	isWatched bool           // [term.watchRetries] runs
}

// expectRetry takes the notice of such a command.
func (t *term) expectRetry(n *pending.Notice) {
	r := &t.retries
	r.mu.Lock()
	defer r.mu.Unlock()
	r.expected = setIn(r.expected, item{n.Key, n.Item}, n.Due)
	if !r.isWatched && t.ctx.Err() == nil {
		r.isWatched = true
		t.goroutines.Go(t.watchRetries)
	}
}

// watchRetries gives those orders, until no try is expected or the term has ended.
func (t *term) watchRetries() {
	look := time.NewTicker(retryPatience)
	defer look.Stop()
	for !t.retries.endWatchIfEmpty() {
		select {
		case <-look.C:
			t.orderRetries(time.Now().Add(-retryPatience).UnixMilli())
		case <-t.ctx.Done():
			return
		}
	}
}

// orderRetries gives one order to each entity in which a try was due by a time. If a crash loses that, the next term
// finds the commands in the states.
func (t *term) orderRetries(by int64) {
	order := pending.Head{Form: pending.RetriesDue, Number: uint64(by)}
	overdue := t.retries.dueBy(by)
	for _, key := range slices.Sorted(maps.Keys(overdue)) {
		if t.outbox.send(t.ctx, Message{Key: key, Head: order}) != nil {
			return // the next look finds the rest
		}
		t.retries.forget(overdue[key], by)
	}
}

// endWatchIfEmpty reports whether no try is expected. The caller must then end.
func (r *retries) endWatchIfEmpty() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if len(r.expected) > 0 {
		return false
	}
	r.isWatched = false
	r.expected = nil // a map keeps its room
	return true
}

// dueBy returns the commands whose tries were due by a time, by the keys of their entities.
func (r *retries) dueBy(by int64) (due map[string][]item) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for x, at := range r.expected {
		if at <= by {
			due = setIn(due, x.key, append(due[x.key], x))
		}
	}
	return due
}

// forget follows the order for some tries that were due by a time. It keeps those with a newer notice.
func (r *retries) forget(ordered []item, by int64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, x := range ordered {
		if r.expected[x] <= by {
			delete(r.expected, x)
		}
	}
}
