package entity

import (
	"bytes"
	"unsafe"

	"github.com/sheaf-go/sheaf/internal/entities/pending"
	"github.com/sheaf-go/sheaf/internal/entities/waiters"
)

// This file wakes the postponed commands that rest. The turn that changes the state also stirs their
// review, and the entity is busy until that rests again. So they see what each command leaves, even if
// a crash comes between the two (I29). A review only chooses: no verdict of it lets a command commit.

// itemsPerWakeup is about the length of a list whose search costs as much as a wake-up.
const itemsPerWakeup = 256

// waitersPerTurn bounds the conditions that share the time-out of one turn.
const waitersPerTurn = 512

// buildOf returns [waiters.Review].Release for this program, with a version of the app.
func buildOf(version int) uint32 { return uint32(buildDigest()) + uint32(version) }

// editReview changes the review, which is new if there is none. The function takes the time at which
// that is due, and returns the next.
func (v holding) editReview(edit func(r *waiters.Review, at int64) int64) {
	q := &v.items
	if !q.hasReview() {
		r := waiters.Review{Release: buildOf(v.host.Settings().Version)}
		q.add(Pending{At: firstResting, From: pending.Review, Name: pending.ReviewName, To: v.key, Body: r.Encode()})
	}
	i := q.find((*Pending).isReview)
	r := waiters.ParseReview(q.at(i).Body)
	at := edit(&r, q.at(i).At)
	q.at(i).Body = r.Encode()
	if at != q.at(i).At {
		q.move(i, at)
	}
}

// stir lets the resting commands look at the state before any other command runs.
func (v holding) stir() {
	v.editReview(func(r *waiters.Review, _ int64) int64 {
		r.Stir(buildOf(v.host.Settings().Version))
		return atOnce
	})
	v.state.Busy = true
}

// review returns zero if no command rests.
func (q *itemList) review() waiters.Review {
	if !q.hasResting() {
		return waiters.Review{}
	}
	return waiters.ParseReview(q.at(q.find((*Pending).isReview)).Body)
}

// reviewAfterDeploy carries out the coordinator's order for that, and ends the turn.
func (v holding) reviewAfterDeploy() {
	if !v.items.hasResting() || v.items.review().Release == buildOf(v.host.Settings().Version) {
		v.leave()
		return
	}
	v.stir()
	v.conclude(true)
}

// tendReview is the part of conclude for the waiters of a busy entity.
func (q *itemList) tendReview() {
	if q.hasReview() && !q.hasResting() {
		q.take(q.find((*Pending).isReview))
	}

	// An order, or a command that gives way, may have put others before them.
	if q.isAstir() && q.holder() == nothing {
		if i := q.find((*Pending).isAstir); i > 0 && q.at(i).At == atOnce {
			q.move(i, atOnce)
		}
	}
}

// reviewWakes reports whether the first item is a review whose wake-up has come.
func (v *visit) reviewWakes() bool {
	q := v.state.Pending
	return len(q) > 0 && q[0].isReview() && q[0].At <= v.due()
}

// wakeReview is that wake-up. If the engine has rejected it before, it runs no code of the program.
func (v holding) wakeReview(rejected bool) {
	q := &v.items
	v.state.Busy = true
	v.host.Spend(q.len() / itemsPerWakeup)
	v.markWaiters()
	switch {
	case q.at(0).At != atOnce:
		v.wakeOverdue()

	// Some condition hangs. Each command now gets a turn of its own, so that only the culprit is stuck.
	case rejected:
		for i, to := q.resting(); i < to; i++ {
			q.at(i).At = atOnce
		}
		q.sort()
	default:
		v.wakeReady()
	}
	v.conclude(true)
}

// wakeOverdue wakes the commands whose deadlines lie before all else that is due.
func (v holding) wakeOverdue() {
	q := &v.items
	upTo := min(v.due(), q.at(1).At)
	r := q.review()
	r.Deadline = 0
	for i, to := q.resting(); i < to; i++ {
		p := q.at(i)
		if deadline := p.course().Deadline; deadline > upTo {
			r.Expect(deadline)
		} else {
			p.At = deadline
			p.editWait(func(w *pending.Wait) { w.Course.Marks |= pending.Expired })
		}
	}
	q.sort()
	v.editReview(func(stored *waiters.Review, _ int64) int64 {
		*stored = r
		return r.Deadline
	})
	if r.Watched != 0 {
		v.stir()
	}
}

// wakeReady wakes the oldest command that is ready, or lets the review rest once all have looked.
func (v holding) wakeReady() {
	q, ready := &v.items, nothing
	v.editReview(func(r *waiters.Review, _ int64) int64 {
		from, end := q.dueBy(firstResting+int64(r.Seen)), q.firstWithoutTime()
		to := min(from+waitersPerTurn, end)
		i := v.firstReady(r, from, to)
		switch i {
		case end:
			return r.Rest(latestTime(v.turn))
		case to:
			r.Seen = uint64(q.at(to-1).At - firstResting)
			return atOnce
		}
		ready = i
		if endless := r.Wake(uint64(q.at(i).At - firstResting)); endless {
			q.at(i).editWait(func(w *pending.Wait) { w.Course.Streak = waiters.MaxStreak })
		}
		return atOnce
	})
	if ready != nothing {
		q.move(ready, atOnce)
	}
}

// firstReady returns the index of the first command in a range that would not wait, or else its end.
func (v holding) firstReady(r *waiters.Review, from, to int) int {
	i, wrote := v.tryAll(r, from, to)
	if !wrote {
		return i
	}

	// Mostly only the last run has written, since it has skipped its Until.
	if i, wrote = v.tryAll(r, from, i); !wrote {
		return i
	}

	// The later runs have seen a wrong state, so each needs a snapshot of its own.
	for ; from < to; from++ {
		if i, _ = v.tryAll(r, from, from+1); i == from {
			break
		}
	}
	return from
}

// tryAll is firstReady on one snapshot. It also reports whether it has had to undo a change.
func (v holding) tryAll(r *waiters.Review, from, to int) (i int, wrote bool) {
	var saved *Turn
	var last encoded
	var ends waiters.End
	watches := false
	for i = from; i < to; i++ {
		p := v.items.at(i)
		if c := p.commandToReview(v.key); !runsAlike(&c, &last) || ends.ByClock {
			j, err := v.jobOf(c)
			if err != nil {
				break // its own turn reports that
			}
			if saved == nil && *(*unsafe.Pointer)(unsafe.Add(v.state.of, j.offset)) != nil {
				saved = new(Turn)
				if v.save(saved, &j) != nil {
					return i, false
				}
			}
			t := v.try(j, i, &c, 0)
			if !t.dry.waits {
				break
			}
			last = c
			watches = t.looked.Load()
			if ends = t.dry.ends; ends.ByClock {
				ends.Date = v.dateByClock(j, i, &c, ends)
			}
		}
		p.moveDate(r, ends.Date)
		if watches {
			r.Watch(p.Since)
		}
	}
	if saved != nil {
		if wrote = saved.before.Changed(); wrote {
			saved.restore()
		}
		saved.before.Reset()
	}
	return i, wrote
}

// commandToReview returns the command without its sender and whoever waits for it. No method can see
// these, and to decode them is a large part of a run.
func (p *Pending) commandToReview(key string) encoded {
	c := encoded{Head: p.head(), name: p.Name, body: p.Body, from: key}
	if c.Repeat == "" { // the run of a schedule has its time there
		c.Wait = ""
	}
	return c
}

// runsAlike reports whether no method can tell two commands apart. The runs of a schedule differ in Due.
func runsAlike(a, b *encoded) bool {
	return a.name == b.name && bytes.Equal(a.body, b.body) && a.Form == b.Form && a.Version == b.Version &&
		a.Repeat == "" && b.Repeat == ""
}

// try runs the command at an index up to its Until. Only a change of the state is left to undo. The
// command sees a time, or with 0 that of the turn.
func (v *visit) try(j job, i int, c *encoded, clock int64) *Turn {
	v.host.Spend(1)
	j.dry = &dryRun{reviews: true, clock: clock}
	if c.Repeat != "" {
		j.due = dueIn(new(pending.ParseWait(c.Wait)))
	}
	t := new(Turn) // not of the pool, since the method may leave goroutines behind
	v.prepare(t, &j, i)
	field := *t.field() // a copy, so that no new state is stored
	_ = runSafely(j.runnable, t, unsafe.Pointer(&field))
	t.closeRows()
	return t
}
