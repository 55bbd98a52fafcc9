package items

import (
	"github.com/sheaf-go/sheaf/internal/entities/pending"
	"github.com/sheaf-go/sheaf/internal/entities/waiters"
)

// The review is due at once while it is stirred, and otherwise at the first deadline. It comes before
// all others of its time, until [List.WakeOverdue] lets those go first. The argument release is the running
// program's; see [waiters.Review].

// HasReview reports whether there is one.
func (l *List) HasReview() bool {
	l.count()
	return l.reviews > 0
}

// Review returns zero if no command rests.
func (l *List) Review() waiters.Review {
	if !l.HasResting() {
		return waiters.Review{}
	}
	return waiters.ParseReview(l.At(l.Find((*Item).IsReview)).Body())
}

// editReview changes the review, which is new if there is none. The function takes the time at which
// that is due, and returns the next.
func (l *List) editReview(release uint32, edit func(r *waiters.Review, at int64) int64) {
	if !l.HasReview() {
		r := waiters.Review{Release: release}
		l.add(Of(pending.Stored{From: pending.Review, Name: pending.ReviewName, To: l.key, Body: r.Encode()}), firstResting)
	}
	i := l.Find((*Item).IsReview)
	r := waiters.ParseReview(l.At(i).Body())
	at := edit(&r, l.At(i).Due())
	l.At(i).stored.Body = r.Encode()
	if at != l.At(i).Due() {
		l.move(i, at)
	}
	l.markBusy()
}

// Stir lets the resting commands look at the state before any other command runs.
func (l *List) Stir(release uint32) {
	l.editReview(release, func(r *waiters.Review, _ int64) int64 {
		r.Stir(release)
		return atOnce
	})
}

// WakeReady follows if a stirred review is the first item. It wakes the oldest command that is ready, or
// lets the review rest once all have looked. At most so many look in one turn.
//
// The function returns the index of the first command in a range that would not wait, or else its end.
// It must make no move.
func (l *List) WakeReady(release uint32, most int, now int64, firstReady func(r *waiters.Review, from, to int) int) {
	ready := None
	l.editReview(release, func(r *waiters.Review, _ int64) int64 {
		from, end := l.dueBy(firstResting+int64(r.Seen)), l.firstWithoutTime()
		to := min(from+most, end)
		i := firstReady(r, from, to)
		switch i {
		case end:
			return r.Rest(now)
		case to:
			r.Seen = l.At(to - 1).ticket()
			return atOnce
		}
		ready = i
		if endless := r.Wake(l.At(i).ticket()); endless {
			l.At(i).EditWait(func(w *pending.Wait) { w.Course.Streak = waiters.MaxStreak })
		}
		return atOnce
	})
	if ready != None {
		l.move(ready, atOnce)
	}
}

// ticket returns that of a command that rests.
func (x *Item) ticket() uint64 { return uint64(x.Due() - firstResting) }

// WakeAll makes all resting commands due at once, so that each gets a turn of its own.
func (l *List) WakeAll() {
	for i, to := l.resting(); i < to; i++ {
		l.At(i).stored.At = atOnce
	}
	l.sort()
	l.markBusy()
}

// WakeOverdue follows if the review is the first item, and due by the app's time. It wakes the commands
// whose deadlines lie before all else that is due. Each is then due at its deadline.
func (l *List) WakeOverdue(release uint32, due int64) {
	next := l.At(1).Due()
	upTo := min(due, next-1)
	r := l.Review()
	r.Deadline = 0
	for i, to := l.resting(); i < to; i++ {
		x := l.At(i)
		if deadline := x.Course().Deadline; deadline > upTo {
			r.Expect(deadline)
		} else {
			x.stored.At = deadline
			x.markExpired()
		}
	}
	l.sort()

	l.editReview(release, func(stored *waiters.Review, _ int64) int64 {
		*stored = r
		return r.Deadline
	})
	switch {
	// The items of that very time run first. Each may make a command ready, which only one that rests would notice.
	case r.Deadline == next && next <= due:
		l.add(l.Take(l.Find((*Item).IsReview)), next)
	case r.Watched != 0:
		l.Stir(release)
	}
}

// tendReview is the part of [List.Tend] for the waiters.
func (l *List) tendReview() {
	if l.HasReview() && !l.HasResting() {
		l.Take(l.Find((*Item).IsReview))
	}

	// An order, or a command that gives way, may have put others before them.
	if l.IsAstir() && l.Holder() == None {
		if i := l.Find((*Item).isAstir); i > 0 && l.At(i).IsUrgent() {
			l.move(i, atOnce)
		}
	}
}
