package dispatch

import (
	"cmp"
	"slices"
	"sync"
	"time"

	"github.com/sheaf-go/sheaf/internal/entities/pending"
)

// A command that has a fault is tried again by a wake-up of its entity. That goes by the app's time, which may wait
// for a source, or for this very command. Nor does a held entity try it. So each notice of such a command names the
// time of the next, and a term tells the entity if that notice is overdue.
//
// The entity answers with a notice, unless the command has ended. So the status and Close never forget one that waits.

// retryPatience is how long a notice may take, and how often a term looks for those that are overdue. So a retry is
// at most twice that late, which is well within [forgetAfter].
const retryPatience = 5 * time.Second

// retries is that part of a term.
type retries struct {
	mu        sync.Mutex // guards the fields below
	expected  map[item]time.Time
	isWatched bool // [term.watchRetries] runs
}

// expectRetry takes the notice of a command that waits for its next try, and is no holder.
func (t *term) expectRetry(n *pending.Notice) {
	r := &t.retries
	r.mu.Lock()
	defer r.mu.Unlock()
	r.expected = setIn(r.expected, item{n.Key, n.Item}, time.UnixMilli(n.Due))
	if !r.isWatched && t.ctx.Err() == nil {
		r.isWatched = true
		t.goroutines.Go(t.watchRetries)
	}
}

// watchRetries tells the entities of their overdue tries, until none is expected or the term has ended.
func (t *term) watchRetries() {
	look := time.NewTicker(retryPatience)
	defer look.Stop()
	for t.retries.staysWatched() {
		select {
		case <-look.C:
		case <-t.ctx.Done():
			return
		}
		t.tellOverdue(time.Now().Add(-retryPatience))
	}
}

// tellOverdue tells the entities of the tries that were due by a time. After a failure, the next look finds the rest.
func (t *term) tellOverdue(by time.Time) {
	for _, x := range t.retries.dueBy(by) {
		if t.outbox.prompt(t.ctx, pending.Overdue, x.key, x.id) != nil {
			return
		}
		t.retries.forget(x, by)
	}
}

// staysWatched reports whether any try is expected. If none is, the caller must end.
func (r *retries) staysWatched() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.isWatched = len(r.expected) > 0
	if !r.isWatched {
		r.expected = nil // a map keeps its room
	}
	return r.isWatched
}

// dueBy returns the commands whose tries were due by a time, the earliest first.
func (r *retries) dueBy(by time.Time) (due []item) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for x, at := range r.expected {
		if !at.After(by) {
			due = append(due, x)
		}
	}
	slices.SortFunc(due, func(a, b item) int {
		return cmp.Or(r.expected[a].Compare(r.expected[b]), cmp.Compare(a.key, b.key), cmp.Compare(a.id, b.id))
	})
	return due
}

// forget follows the order for a try that was due by a time. A notice of the next may have come since.
func (r *retries) forget(x item, by time.Time) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if !r.expected[x].After(by) {
		delete(r.expected, x)
	}
}
