package entity

import (
	"github.com/sheaf-go/sheaf/internal/base/errkind"
	"github.com/sheaf-go/sheaf/internal/entities/items"
	"github.com/sheaf-go/sheaf/internal/entities/pending"
	"github.com/sheaf-go/sheaf/internal/entities/queues"
	"github.com/sheaf-go/sheaf/internal/entities/waiters"
)

// This file stores postponed commands, and ends them early. Package items has their places.

// mayJoin reports whether the entity may have the command that a request repeats.
func (v *visit) mayJoin() bool {
	return v.items.IsBusy() || v.items.HasWaiters()
}

// postpone stores a command whose Until has ended its run, and ends the turn.
func (v holding) postpone(p items.Item, call *untilCall) {
	now := latestTime(v.turn)
	w := p.Wait()
	v.state.LastTimer++
	waiters.Postpone(&w.Course, uint64(v.state.LastTimer), now, call.end)
	w.Course.Line = call.line
	w.Lead = queues.Lead{} // its signal may come at any time, and from a timer
	v.items.Postpone(p, &items.Postponement{Wait: w, Watches: call.watches, Release: v.build(), Now: now})
	v.markWaiters()
	v.conclude(true)
}

// markWaiters asks the coordinator for the mark without which no deploy starts a review. A crash may lose
// the notice, so each review repeats it.
func (v holding) markWaiters() {
	if !v.host.Record().Steering().Waiters {
		v.tell(notice{Holds: true, Waiters: true})
	}
}

// postponeHolder is postpone for a later part in its first run, whose hold ends with that.
func (v holding) postponeHolder(call *untilCall) {
	v.forgiveHolder()
	holder := v.items.Take(v.items.Holder())
	v.release(&holder)
	v.postpone(v.keepAs(commandOf(&holder, v.key), holder.Wait().Claim), call)
}

// interruptWaiter lets the Until or the next step of the command at an index fail. That has begun, and is
// no holder. It ends the turn.
func (v holding) interruptWaiter(i int, why *errkind.Error) {
	q := &v.items
	q.At(i).EditWait(func(w *pending.Wait) { waiters.Interrupt(w, why, false) })
	q.Wake(i)
	v.conclude(true)
}

// doom lets the commands at some indexes be refused as soon as the entity is free.
func (v holding) doom(why *errkind.Error, indexes ...int) {
	for _, i := range indexes {
		if p := v.items.At(i); p.HasFault() {
			v.tellEnd(p)
		}
	}
	v.items.Doom(why, indexes...)
}

// obeyForWaiter carries out an order to fail or drop such a command, and ends the turn.
func (v holding) obeyForWaiter(i int, order *encoded) {
	p := v.items.At(i)
	if order.Form == pending.Fail && !p.HasFault() {
		v.interruptWaiter(i, failureIn(order))
		return
	}
	v.doom(failureIn(order), i)
	v.conclude(true)
}

// endBegun follows a deletion. What the entity has begun must not revive it, or act on its next life.
func (v holding) endBegun() {
	if !v.mayJoin() {
		return
	}
	var begun []int
	for i := range v.items.All() {
		if p := v.items.At(i); p.HasBegun() {
			p.EditWait(func(w *pending.Wait) { w.Course.Marks |= pending.Orphaned })
			begun = append(begun, i)
		}
	}
	v.doom(pending.Portable(errkind.ErrDeleted, nil), begun...)
}
