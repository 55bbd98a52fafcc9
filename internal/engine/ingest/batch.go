package ingest

import "github.com/sheaf-go/sheaf/vnode"

// batch is a [vnode.Batch] of any type of events. Both lie in one allocation.
type batch struct {
	*vnode.Header // that of the vnode.Batch
	items

	// The method message copies these to the vnode.Batch.
	vnode vnode.ID
	dest  uint16 // see [cluster.Routes.Dest]
	asks  []vnode.Ask

	owner owner
}

// items are the events of a batch.
type items interface {
	len() int
	cap() int
	// position returns that of event i.
	position(i int) uint64
	// behind returns the index of the first event above a position.
	behind(at uint64) int
	// narrow leaves the events between two indexes. It changes none of them.
	narrow(from, to int)
	// clone returns a copy of the batch that shares the memory of its events.
	clone() *batch
	// reset drops the events and asks, and keeps the memory for others.
	reset()
	// message returns the *vnode.Batch, to be sent now.
	message() any
}

// owner gets a batch back once for each delivery, in a vnode's turn or from the transport. It must
// return at once.
type owner interface{ finish(b *batch) }
