package state

import (
	"github.com/sheaf-go/sheaf/internal/engine/local"
	"github.com/sheaf-go/sheaf/internal/partition/access"
	"github.com/sheaf-go/sheaf/vnode"
)

// query is a [vnode.Query] of any types. Its methods are those that a vnode's actor asks for.
type query struct {
	Version uint64
	Tip     vnode.SliceID
	Written []vnode.Written
	Run     func(access.Slice, *vnode.View)
	Lost    func()

	postponed bool // it has waited for the vnode's messages already
}

func (q *query) Needs() (uint64, vnode.SliceID, []vnode.Written) { return q.Version, q.Tip, q.Written }
func (q *query) FollowsEvents() bool                             { return len(q.Written) > 0 }
func (q *query) Read(s access.Slice, v *vnode.View)              { q.Run(s, v) }
func (q *query) Refuse()                                         { q.Lost() }

func (q *query) Postpone() bool {
	first := !q.postponed
	q.postponed = true
	return first
}

// newQueues returns a queue for each vnode, also of other instances; none for a client.
func newQueues(here local.Parts) (all []*access.Queue) {
	for v := 0; v < here.Process.Capacity() && !here.Process.Client(); v++ {
		all = append(all, access.NewQueue(func(q access.Query) { here.System.TellVnode(vnode.ID(v), q) }))
	}
	return all
}

// Queries returns the queue that all actors of a vnode share.
func (rs *Reads) Queries(v vnode.ID) *access.Queue { return rs.queues[v] }
