package entity

import (
	"cmp"
	"slices"

	"github.com/sheaf-go/sheaf/internal/base/errkind"
	"github.com/sheaf-go/sheaf/internal/entities/pending"
	"github.com/sheaf-go/sheaf/internal/entities/waiters"
)

// This file stores postponed commands, and ends them early. Such a command is in one of three states:
//
//   - It rests. Its time only orders it by its ticket, behind all timers. The review is due for it.
//   - It is woken, and due. The entity is busy until it has run, but it is no part of the queue.
//   - It is stuck after a fault, and due for its next try. No other command waits for it.

// firstResting plus its ticket is the time of a command that rests.
const firstResting = withoutTime - 1<<46

func (p *Pending) isPostponed() bool      { return p.From == pending.Waiter }
func (p *Pending) isReview() bool         { return p.From == pending.Review }
func (p *Pending) course() pending.Course { return pending.CourseOf(p.head().Wait) }

// isAstir reports whether it is a woken command or a stirred review, for which new commands wait.
func (p *Pending) isAstir() bool {
	return p.isPostponed() && p.At < firstResting && p.Fault == "" || p.isReview() && p.At == atOnce
}

// hasBegun reports whether it is a command that was postponed or continued.
func (p *Pending) hasBegun() bool { return pending.KeepsSender(p.From) && p.course().HasBegun() }

// resting returns the range of the commands that rest.
func (q *itemList) resting() (from, to int) { return q.dueBy(firstResting), q.firstWithoutTime() }

func (q *itemList) hasResting() bool {
	if q.len() < 2 || q.at(q.len()-1).At < firstResting {
		return false
	}
	from, to := q.resting()
	return from < to && q.at(from).isPostponed()
}

// mayJoin reports whether the entity may have the command that a request repeats.
func (v *visit) mayJoin() bool {
	return v.state.Busy || v.items.holds(pending.Waiter)
}

// postpone stores a command whose Until has ended its run, and ends the turn.
func (v holding) postpone(p Pending, call *untilCall) {
	now := latestTime(v.turn)
	w := p.wait()
	v.state.LastTimer++
	waiters.Postpone(&w.Course, uint64(v.state.LastTimer), now, call.end)
	w.Course.Line = call.line
	p.setWait(&w)
	p.Head = slices.Clone(p.Head) // without the spare room, since it may rest for days
	p.From = pending.Waiter
	p.At = firstResting + int64(w.Course.Ticket)
	p.Since = w.Course.Since
	v.items.add(p)

	v.editReview(func(r *waiters.Review, at int64) int64 {
		r.Admit(buildOf(v.host.Settings().Version))
		r.Expect(w.Course.Deadline)
		if call.watches {
			r.Watch(p.Since)
		}
		return min(at, r.Next(now))
	})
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
	v.forgive(v.holder())
	holder := v.items.take(v.items.holder())
	v.release(&holder)
	v.postpone(v.keepAs(holder.command(v.key), pending.Waiter, holder.wait().Claim), call)
}

// interruptWaiter lets the Until or the next step of the command at an index fail. That has begun, and is
// no holder. It ends the turn.
func (v holding) interruptWaiter(i int, why *errkind.Error, aborts bool) {
	q := &v.items
	q.at(i).editWait(func(w *pending.Wait) { waiters.Interrupt(w, why, aborts) })
	if q.at(i).At > firstResting {
		p := q.take(i)
		p.At = atOnce
		q.add(p)
	}
	v.state.Busy = true
	v.conclude(true)
}

// doom lets such a command be refused as soon as the entity is free, since only then can its clean-up
// follow at once. The list must be sorted afterwards.
func (v holding) doom(p *Pending, why *errkind.Error) {
	v.forgive(p)
	p.editHead(func(h *pending.Head) { h.Failure = cmp.Or(h.Failure, why) })
	p.At = atOnce
	v.state.Busy = true
}

// obeyForWaiter carries out an order to fail or drop such a command, and ends the turn.
func (v holding) obeyForWaiter(i int, order *encoded) {
	p := v.items.at(i)
	if order.Form == pending.Fail && p.Fault == "" {
		v.interruptWaiter(i, failureIn(order), false)
		return
	}
	v.doom(p, failureIn(order))
	v.items.sort()
	v.conclude(true)
}

// endBegun follows a deletion. What the entity has begun must not revive it, or act on its next life.
func (v holding) endBegun() {
	if !v.mayJoin() {
		return
	}
	gone := pending.Portable(errkind.ErrDeleted, nil)
	for i := range v.items.all() {
		if p := v.items.at(i); p.hasBegun() {
			p.editWait(func(w *pending.Wait) { w.Course.Marks |= pending.Orphaned })
			v.doom(p, gone)
		}
	}
	v.items.sort()
}
