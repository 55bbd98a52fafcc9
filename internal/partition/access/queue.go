package access

import (
	"slices"
	"sync"
	"sync/atomic"
)

// Query is a read of a slice, as far as a [Queue] looks at it.
type Query interface {
	// FollowsEvents reports whether the query must see certain events.
	FollowsEvents() bool
	// Refuse says that the vnode cannot answer now.
	Refuse()
}

// Queue runs queries on a vnode without a place in its mailbox. If the vnode is at rest, the goroutine
// that asks runs the query. Otherwise the vnode runs it soon, even amid a batch. All activations of
// the vnode share its queue.
type Queue struct {
	Watches Watches // only entities report their changes
	Trails  Trails

	late func(Query) // sends a query to the vnode as a message

	mu      sync.Mutex // guards the fields below
	free    sync.Cond  // tells the vnode that taken is false
	taken   bool       // a message or a query is handled; only the goroutine that does so may use the slice
	comes   bool       // the vnode waits to handle a message
	vnode   Vnode
	waiting []Query
	some    atomic.Bool // waiting is not empty
}

// Vnode is a vnode's actor.
type Vnode interface {
	Query(Query)
}

// absent stands for a vnode that has not started.
type absent struct{}

func (absent) Query(x Query) { x.Refuse() }

// NewQueue returns the queue of one vnode. The function late sends it a query as a message.
func NewQueue(late func(Query)) *Queue {
	q := &Queue{late: late, vnode: absent{}}
	q.free.L = &q.mu
	return q
}

// Ask runs a query, or leaves that to the vnode. It never waits for the vnode.
func (q *Queue) Ask(x Query) {
	q.mu.Lock()
	if q.taken || q.comes {
		q.waiting = append(q.waiting, x)
		q.some.Store(true)
		q.mu.Unlock()
		return
	}
	q.taken = true
	q.mu.Unlock()
	q.vnode.Query(x)
	q.Leave()
}

// Enter begins the turn of a message, once no query runs.
func (q *Queue) Enter(actor Vnode) {
	q.mu.Lock()
	defer q.mu.Unlock()
	for q.taken {
		q.comes = true
		q.free.Wait()
	}
	q.vnode, q.taken, q.comes = actor, true, false
}

// Leave ends a turn, after the queries that came meanwhile. If even more come during these, the vnode
// gets a message, so that queries without a pause do not keep it from its events.
func (q *Queue) Leave() {
	q.run(q.vnode, func(Query) bool { return true })
	var next Query
	q.mu.Lock()
	if len(q.waiting) > 0 {
		next, q.waiting = q.waiting[0], q.waiting[1:]
	}
	q.taken = false
	q.free.Signal()
	q.mu.Unlock()
	if next != nil {
		q.late(next)
	}
}

// Amid runs waiting queries in the middle of a batch. The vnode's positions already include the whole
// batch, so queries that depend on positions wait for its end.
func (q *Queue) Amid(actor Vnode) {
	q.run(actor, func(x Query) bool { return !x.FollowsEvents() })
}

// run runs the waiting queries that are due.
func (q *Queue) run(actor Vnode, due func(Query) bool) {
	if !q.some.Load() {
		return
	}
	var all []Query
	q.mu.Lock()
	q.waiting = slices.DeleteFunc(q.waiting, func(x Query) bool {
		if due(x) {
			all = append(all, x)
			return true
		}
		return false
	})
	q.some.Store(len(q.waiting) > 0)
	q.mu.Unlock()
	for _, x := range all {
		actor.Query(x)
	}
}

// Late sends a query to the vnode as a message, so that it follows the batches in the mailbox.
func (q *Queue) Late(x Query) { q.late(x) }

// Abandon is Leave for an actor that is stuck in its turn. Queries are refused until the next one enters.
func (q *Queue) Abandon() {
	q.vnode = absent{}
	q.Leave()
}
