package ingest

import (
	"sync/atomic"

	"github.com/sheaf-go/sheaf/actors/api"
	"github.com/sheaf-go/sheaf/vnode"
)

// flights counts the batches that a plain producer has sent and not got back, and how long each vnode has been silent. The producer's lock
// guards it.
type flights struct {
	bytes   []int64  // by [cluster.Routes.Dest]
	batches []int    // by vnode
	events  []int    // by vnode
	here    int      // events to this instance
	total   int      // sum of batches
	looks   uint32   // calls of look
	heard   []uint32 // value of looks at the last batch or reply, by vnode
}

func newFlights(vnodes, dests int) flights {
	return flights{bytes: make([]int64, dests), batches: make([]int, vnodes), events: make([]int, vnodes), heard: make([]uint32, vnodes)}
}

func (f *flights) begin(v vnode.ID, dest uint16, events int, size int64) {
	if f.events[v] += events; dest == 0 {
		f.here += events
	}
	f.bytes[dest] += size
	f.batches[v]++
	f.total++
}

func (f *flights) end(v vnode.ID, dest uint16, events int, size int64) {
	if f.events[v] -= events; dest == 0 {
		f.here -= events
	}
	f.bytes[dest] -= size
	f.batches[v]--
	f.total--
}

func (f *flights) none() bool { return f.total == 0 }

func (f *flights) underWay(v vnode.ID) bool { return f.batches[v] > 0 }

// look lets hearAgain pass.
func (f *flights) look() { f.looks++ }

// hear records a batch to v, or a reply of it.
func (f *flights) hear(v vnode.ID) { f.heard[v] = f.looks }

// silent reports whether there was neither for more than resendAfter.
func (f *flights) silent(v vnode.ID) bool { return f.looks-f.heard[v] > uint32(resendAfter/hearAgain) }

// credit counts the batches that the dealer has sent and not got back. It has no lock: vnodes give batches back in their own turns.
type credit struct {
	limit   int64          // bytes in flight to one instance
	bytes   []atomic.Int64 // by [cluster.Routes.Dest]
	batches []atomic.Int32 // by vnode
	events  []atomic.Int32 // by vnode
	eager   atomic.Bool    // the dealer waits for a slow vnode, and is woken for each batch
	awaited atomic.Int32   // the instance whose credit the dealer waits for, plus 1; 0 for none
}

func newCredit(limit int64, vnodes, dests int) *credit {
	return &credit{limit: limit, bytes: make([]atomic.Int64, dests), batches: make([]atomic.Int32, vnodes), events: make([]atomic.Int32, vnodes)}
}

func (c *credit) begin(v vnode.ID, dest uint16, size int64) {
	c.bytes[dest].Add(size)
	c.batches[v].Add(1)
}

func (c *credit) end(v vnode.ID, dest uint16, size int64) {
	c.bytes[dest].Add(-size)
	c.batches[v].Add(-1)
}

// fullest returns the bytes in flight to the instance that has most.
func (c *credit) fullest() api.BoundStatus {
	return api.BoundStatus{Name: "in_flight", Limit: c.limit, Bytes: c.bytes[c.fullestDest()].Load()}
}

func (c *credit) fullestDest() (dest int) {
	for i := range c.bytes {
		if c.bytes[i].Load() > c.bytes[dest].Load() {
			dest = i
		}
	}
	return dest
}

// underWay reports whether a batch to a vnode is in flight.
func (c *credit) underWay(v vnode.ID) bool { return c.batches[v].Load() > 0 }

// count adds to the events in flight to a vnode.
func (c *credit) count(v vnode.ID, events int) { c.events[v].Add(int32(events)) }

// eventsTo returns the number of events in flight to a vnode.
func (c *credit) eventsTo(v vnode.ID) int { return int(c.events[v].Load()) }

// spent reports whether no more may be sent to an instance.
func (c *credit) spent(dest uint16) bool { return c.bytes[dest].Load() >= c.limit }

// halfBack reports whether less than half of the limit is in flight to an instance.
func (c *credit) halfBack(dest uint16) bool { return c.bytes[dest].Load() < max(1, c.limit/2) }

func (c *credit) beginWait(dest uint16) { c.awaited.Store(int32(dest) + 1) }

func (c *credit) endWait() { c.awaited.Store(0) }

// status returns the bytes in flight to all instances, and the instances that hold the dealer back.
func (c *credit) status() (flying int64, holding []int) {
	for i := range c.bytes {
		n := c.bytes[i].Load()
		if flying += n; n >= c.limit || int(c.awaited.Load()) == i+1 {
			holding = append(holding, i)
		}
	}
	return flying, holding
}
