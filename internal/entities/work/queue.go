package work

import (
	"slices"

	"github.com/sheaf-go/sheaf/internal/entities/pending"
	"github.com/sheaf-go/sheaf/internal/entities/queues"
)

// A queued command is due from its arrival by the app's time, like a timer. So when the entity is free,
// the queue, the timers and the outcomes of calls run in the order of their times.

// Amount is that of some commands, and of their bodies.
type Amount struct{ Count, Bytes int }

// Reaches reports whether either is at its bound.
func (a Amount) Reaches(count, bytes int) bool { return a.Count >= count || a.Bytes >= bytes }

// add counts others with a sign. A migration changes the bytes of rows without any count.
func (a *Amount) add(others Amount, sign int) {
	a.Count += sign * others.Count
	a.Bytes = max(0, a.Bytes+sign*others.Bytes)
}

// QueueSize is that of the queued commands.
type QueueSize struct {
	Amount         // of all
	InState Amount // of their items, among which a stretch is one
}

// add counts a queued item with a sign.
func (s *QueueSize) add(x *Item, sign int) {
	commands := Amount{1, len(x.body)}
	s.InState.add(commands, sign)
	if x.IsStretch() {
		stretch := x.stretch()
		commands = Amount{stretch.Count, stretch.Bytes}
	}
	s.Amount.add(commands, sign)
}

// Queued returns the size of the queue.
func (w *Work) Queued() QueueSize { return w.queued }

// QueuedSince returns when the first queued command has arrived; 0 if there is none.
func (w *Work) QueuedSince() int64 {
	if len(w.queue) == 0 {
		return 0
	}
	return w.queue[0].since
}

// Lead returns that of a command.
func (x *Item) Lead() queues.Lead { return pending.LeadOf(new(x.Wait()), x.since) }

// FirstLead returns that of the first queued command which has one.
func (w *Work) FirstLead() (lead queues.Lead) {
	for i := 0; i < len(w.queue) && lead.At == 0; i++ {
		if x := &w.queue[i]; x.IsStretch() {
			s := x.stretch()
			lead = queues.Lead{At: s.Watermark, Came: s.MarkedSince}
		} else {
			lead = x.Lead()
		}
	}
	return lead
}

// lastQueuedAt returns when the last queued command is due; 0 if there is none.
func (w *Work) lastQueuedAt() int64 {
	if len(w.queue) == 0 {
		return 0
	}
	last := &w.queue[len(w.queue)-1]
	if last.IsStretch() {
		return last.stretch().LastAt
	}
	return last.due.At
}

// lastDueBy returns the last of all that is due by a time, except the holder.
func (d *Desk) lastDueBy(at int64) (last Ref) {
	consider := func(r Ref) {
		if r.Exists() && r.At <= at && (!last.Exists() || last.isBefore(r.Due)) {
			last = r
		}
	}
	for p := Timers; p < Review; p++ {
		if due := dueBy(d.In(p), at); len(due) > 0 && p != Holder {
			consider(due[len(due)-1].Ref())
		}
	}
	consider(d.reviewRef())
	if d.FirstTimerRow() <= at {
		d.read(func(t tree) { consider(t.lastTimerBy(at)) })
	}
	return last
}

// arrival returns the time of something that queues now: behind all that the hold has kept from running.
// The app's time would not do, since in a quiet app it stands still during a hold. If it follows the
// sources, though, only that time says which timers are due.
func (d *Desk) arrival(m Moment) int64 {
	soonest := Soonest(m.App)
	if m.Follows {
		return soonest
	}
	last := d.lastDueBy(m.Now)
	switch {
	case !last.Exists():
		return soonest
	case d.HasResting() && d.review.Deadline <= m.Now:
		return max(soonest, m.Now) // the review stands for all deadlines, and any of them may have passed
	}
	return max(soonest, last.At)
}

// endOfQueue returns the time of a command that queues now.
func (d *Desk) endOfQueue(m Moment) int64 { return max(d.arrival(m), d.lastQueuedAt()) }

// Enqueue puts a new command behind the queue, and behind all that is due.
func (d *Desk) Enqueue(x Item, m Moment) { d.add(x, Queue, d.endOfQueue(m)) }

// EnqueuePasser is [Desk.Enqueue] for a command that waits for a review, but not for a holder. The turn
// in which it could not pass counts as a try, which no other queued command has had.
func (d *Desk) EnqueuePasser(x Item, m Moment) {
	x.tries = 1
	d.Enqueue(x, m)
}

// IsPasser reports whether it is such a command.
func (x *Item) IsPasser() bool { return x.IsQueued() && x.tries > 0 }

// StopPassing lets it wait like the others.
func (x *Item) StopPassing() { x.tries = 0 }

// makeQueueDue follows the end of a hold. If an operator has set the time back, the queue would wait
// until that had caught up.
func (d *Desk) makeQueueDue(m Moment) {
	if len(d.queue) == 0 {
		return
	}
	now := d.arrival(m)
	if d.lastQueuedAt() <= now {
		return
	}
	for _, x := range d.takeAll(Queue, always) {
		x.endStretchBy(now)
		if x.due.At > now {
			d.add(x, Queue, now)
		} else {
			d.insert(x)
		}
	}
}

// GiveWay queues a former holder that has lost a cycle, before all else but the steps that have waited
// for it. Each of those runs after what its sender has sent earlier. No step overtakes a timer, so that
// goes ahead too, with all that was due before it. The holder's own sender always stays behind it.
func (d *Desk) GiveWay(loser Item) {
	loser.place = Queue
	own := loser.Wait().Sender
	d.FetchTimers(d.lastQueuedAt())
	d.cutAtTimers()

	ahead := []Item{loser} // in reverse order
	hasStep, beforeTimer := map[string]bool{}, false
	var withSteps pending.Senders // spares most stretches the search
	goesAhead := func(sender string) bool { return sender != own && (hasStep[sender] || beforeTimer) }
	for _, x := range slices.Backward(d.timed()) {
		goes := false
		switch {
		case x.IsStretch():
			if beforeTimer || x.stretch().Senders&withSteps != 0 {
				ahead = append(ahead, d.takeFromStretch(x, goesAhead)...)
			}
		case x.IsQueued():
			head := x.Head()
			sender := x.Sender(d.key, &head)
			if head.Step != 0 {
				hasStep[sender] = true
				withSteps |= pending.SendersOf(sender)
			}
			goes = goesAhead(sender)
		case x.IsTimer() || x.IsSchedule():
			goes = len(ahead) > 1
			beforeTimer = goes
		}
		if goes {
			ahead = append(ahead, d.Take(x.Ref()))
		}
	}

	for _, x := range ahead {
		x.endStretchBy(AtOnce)
		d.addFirst(x, x.place, AtOnce)
	}
}
