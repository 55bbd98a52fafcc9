package work

import (
	"cmp"
	"iter"
	"slices"

	"github.com/sheaf-go/sheaf/internal/base/errkind"
	"github.com/sheaf-go/sheaf/internal/entities/pending"
	"github.com/sheaf-go/sheaf/internal/entities/waiters"
)

// This file has the postponed commands, and their review. That is due at once while it is stirred, and
// otherwise at the first deadline. It comes before all else of its time, until [Desk.WakeOverdue] lets that go
// first. The argument release is the running program's; see [waiters.Review].

// HasWaiters reports whether a command is postponed.
func (w *Work) HasWaiters() bool { return w.HasResting() || len(w.woken)+len(w.stalled) > 0 }

// HasResting reports whether a command rests.
func (w *Work) HasResting() bool { return len(w.resting.items) > 0 || w.resting.rows != nil }

// IsAstir reports whether a postponed command has yet to see the state.
func (w *Work) IsAstir() bool { return len(w.woken) > 0 || w.reviewDue.At == AtOnce }

// IsCrowded reports whether there is no room for another postponed command.
func (w *Work) IsCrowded() bool {
	var postponed Amount
	if w.resting.rows != nil {
		postponed = w.resting.rows.Amount
	}
	for _, place := range [...][]Item{w.resting.items, w.woken, w.stalled} {
		for i := range place {
			postponed.add(place[i].amount(), 1)
		}
	}
	return postponed.Reaches(waiters.MaxCount, waiters.MaxBytes)
}

// Postponement says how a command begins to rest.
type Postponement struct {
	Wait    pending.Wait // whose course has its ticket and its deadline
	Watches bool         // it reads more than the state
	Release uint32
	Now     int64
}

// Postpone lets a new command rest, and makes the review due for it.
func (d *Desk) Postpone(x Item, p *Postponement) {
	course := &p.Wait.Course
	x.SetWait(&p.Wait)
	x.head = slices.Clone(x.head) // without the spare room, since it may rest for days
	x.since = course.Since
	d.put(x, Resting, Due{Order: int64(course.Ticket)})

	at := timeOf(d.reviewRef())
	if !d.HasReview() {
		d.review = waiters.Review{Release: p.Release}
	}
	d.review.Admit(p.Release)
	d.review.Expect(course.Deadline)
	if p.Watches {
		d.review.Watch(course.Since)
	}
	d.planReview(min(at, d.review.Next(p.Now)))
}

// Ticket returns that of a command that rests.
func (x *Item) Ticket() uint64 { return uint64(x.due.Order) }

// Wake makes a command due at once if it rests, behind the others that are.
func (d *Desk) Wake(r Ref) {
	if r.Place == Resting {
		d.add(d.Take(r), Woken, AtOnce)
	}
	d.wasBusy = true
}

// TurnAway is [Desk.End] for a command that has not had its turn.
func (d *Desk) TurnAway(r Ref) {
	d.wasBusy = d.wasBusy || d.At(r).IsPostponed()
	d.End(r)
}

// Begun returns the commands that were postponed or continued, in their order. It follows [Desk.FetchAll].
func (w *Work) Begun() (begun []Ref) {
	for _, x := range append(w.timed(), w.resting.items...) {
		if x.HasBegun() {
			begun = append(begun, x.Ref())
		}
	}
	return begun
}

// Doom lets a command that has begun be refused as soon as the entity is free. Only then can its clean-up
// follow at once.
func (d *Desk) Doom(r Ref, why *errkind.Error) {
	x := d.Take(r)
	x.forgive()
	x.EditHead(func(h *pending.Head) { h.Failure = cmp.Or(h.Failure, why) })
	to := r.Place
	if x.IsPostponed() {
		to = Woken
	}
	if x.IsUrgent() {
		d.put(x, to, r.Due)
	} else {
		d.add(x, to, AtOnce)
	}
}

// HasReview reports whether there is one.
func (w *Work) HasReview() bool { return w.reviewDue != Due{} }

func (w *Work) reviewRef() Ref {
	if !w.HasReview() {
		return Ref{}
	}
	return Ref{Review, w.reviewDue}
}

// Review returns it, to be changed in place. Some command must rest.
func (w *Work) Review() *waiters.Review { return &w.review }

// planReview makes the review due at a time. If that is another one, it comes before all others of that time.
func (d *Desk) planReview(at int64) {
	if !d.HasReview() || at != d.reviewDue.At {
		d.reviewDue = d.beforeAll(at, 1)
	}
	d.wasBusy = true
}

// Stir lets the resting commands look at the state before any other command runs.
func (d *Desk) Stir(release uint32) {
	d.review.Stir(release)
	d.planReview(AtOnce)
}

// RestingAfter yields the commands that rest behind a ticket, and reads a row only when it comes to one. The
// loop must make no move. It gets copies of rows, so a change counts only after [Desk.Update].
func (d *Desk) RestingAfter(ticket uint64) iter.Seq[*Item] {
	return func(yield func(*Item) bool) { d.walk(Resting, Due{Order: int64(ticket)}, yield) }
}

// Update stores a changed copy of a postponed command.
func (d *Desk) Update(changed *Item) {
	if x := d.fetchAt(changed.Ref()); x != nil {
		*x = *changed
	}
}

// WakeReady follows if the review has found a command that would not wait, and wakes that before all else.
func (d *Desk) WakeReady(r Ref) {
	x := d.fetchAt(r)
	if x == nil {
		return
	}
	if endless := d.review.Wake(x.Ticket()); endless {
		x.EditWait(func(w *pending.Wait) { w.Course.Streak = waiters.MaxStreak })
	}
	d.addFirst(d.Take(r), Woken, AtOnce)
}

// EndReview follows once all commands have seen the state, and lets the review rest.
func (d *Desk) EndReview(now int64) { d.planReview(d.review.Rest(now)) }

// WakeAll makes all resting commands due at once, so that each gets a turn of its own.
func (d *Desk) WakeAll() {
	d.fetchRows(Resting, func(*Item, int) bool { return true })
	for _, x := range d.takeAll(Resting, always) {
		d.add(x, Woken, AtOnce)
	}
}

// WakeOverdue follows if the review comes first, and is due by the app's time. It wakes the commands
// whose deadlines lie before all else that is due. Each is then due at its deadline.
func (d *Desk) WakeOverdue(release uint32, due int64) {
	if broken := d.AwaitingFix(); broken != nil && d.review.Deadline <= due {
		d.putOffDeadlines(release, broken.Due())
		return
	}

	next := timeOf(d.firstBesideReview())
	upTo := min(due, next-1)
	laterRow, isRead := d.fetchOverdue(upTo)
	if !isRead {
		return
	}

	r := &d.review
	r.Deadline = laterRow
	overdue := d.takeAll(Resting, func(x *Item) bool {
		deadline := x.Course().Deadline
		if deadline > upTo {
			r.Expect(deadline)
		}
		return deadline <= upTo
	})
	for _, x := range overdue {
		x.EditWait(func(w *pending.Wait) { w.Course.Marks |= pending.Expired })
		d.add(x, Woken, x.Course().Deadline)
	}

	d.planReview(r.Deadline)
	switch {
	// The items of that very time run first. Each may make a command ready, which only one that rests would notice.
	case r.Deadline == next && next <= due:
		d.reviewDue = d.behindAll(next, 1)
	case r.Watched != 0:
		d.Stir(release)
	}
}

// putOffDeadlines makes the review due right after the next try of a command that waits for a fix. That command, or
// a timer that waits for it, may be the signal which has come in time (I29).
func (d *Desk) putOffDeadlines(release uint32, nextTry int64) {
	// Those who watch the clock still look, once after each try. The review then rests at the deadline, and comes
	// here again.
	if d.review.Watched != 0 && d.reviewDue.At != d.review.Deadline {
		d.Stir(release)
		return
	}
	d.reviewDue = d.behindAll(nextTry, 1)
}

// resumeDeadlines gives the deadlines, and the next timer that has waited for a fix, their own times again once
// nothing waits for one. So they come in the order that they would have had without the bug.
func (d *Desk) resumeDeadlines() {
	if !d.HasResting() || d.AwaitingFix() != nil {
		return
	}
	if d.reviewDue.At > d.review.Deadline {
		d.planReview(d.review.Deadline)
	}
	if x := d.Find((*Item).IsLinedTimer, Ready); x != nil && x.due.At != x.since {
		timer := d.Take(x.Ref())
		d.add(timer, Ready, timer.since)
	}
}

// fetchOverdue fetches the resting commands whose deadlines have come by a time. It returns the first deadline
// of the other rows, or 0.
func (d *Desk) fetchOverdue(by int64) (next int64, isRead bool) {
	if d.resting.rows == nil {
		return 0, true
	}
	var overdue []Item
	isRead = d.read(func(t tree) { overdue, next = t.byDeadline(by) })
	return next, isRead && d.fetchAll(overdue)
}

// tendReview is the part of [Desk.EndTurn] for the waiters.
func (d *Desk) tendReview() {
	if d.HasReview() && !d.HasResting() {
		d.review, d.reviewDue = waiters.Review{}, Due{}
	}
	if !d.IsAstir() || d.IsHeld() {
		return
	}

	// An order, or a command that gives way, may have put others before them.
	var astir Ref
	if len(d.woken) > 0 {
		astir = d.woken[0].Ref()
	}
	if d.reviewDue.At == AtOnce {
		astir = earlier(astir, d.reviewRef())
	}
	switch {
	case astir.At != AtOnce || astir == d.First():
	case astir.Place == Review:
		d.reviewDue = d.beforeAll(AtOnce, 1)
	default:
		d.woken[0].due = d.beforeAll(AtOnce, 1)
	}
}
