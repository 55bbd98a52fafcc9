package workers

import (
	"iter"
	"maps"
	"slices"
	"time"

	"github.com/sheaf-go/sheaf/vnode"
)

// OrphanedAfter is how long attempts run without a link. A coordinator that does not ask for them makes
// their calls again, and could not cancel them here.
const OrphanedAfter = 10 * time.Second

// Desk is a member's side: the attempts that it makes, and its link to the newest crew.
type Desk struct {
	// ResultSince is that of the member's program. Without it, the desk lends no slots.
	ResultSince ResultSince

	self     vnode.Member
	slots    map[string]int // by type; nil once the member is leaving
	leaves   bool           // it has had some
	jobs     map[Ticket]*Job
	link     *link         // nil if it has none
	oldest   LinkID        // that a new link may have
	orphanAt time.Duration // when the jobs are cancelled; 0 for never
}

// Job is an attempt, until it has failed or its outcome is durable.
type Job struct {
	Task  Task
	Began time.Duration

	ticket   Ticket
	returned *Word // nil while it runs
	holds    bool  // its outcome must wait
	missed   bool  // its heartbeat
}

// Runs reports whether the job takes a slot.
func (j *Job) Runs() bool { return j.returned == nil }

// Effects are what the shell of a desk must do, in this order.
type Effects struct {
	Begin   []*Job // run the function, and then call [Desk.Tell]
	Cancel  []*Job // end its context
	Deliver []*Job // give the entity the outcome, and then tell Stored
}

// NewDesk returns the desk of a member with some slots for each type.
func NewDesk(self vnode.Member, slots map[string]int) *Desk {
	return &Desk{self: self, slots: slots, jobs: map[Ticket]*Job{}}
}

// Hear takes a packet of a crew.
func (d *Desk) Hear(from vnode.Member, p *Packet, now time.Duration) (do Effects) {
	if !p.Link.before(d.oldest) {
		d.releaseAll(&do)
		d.greet(from, p.Link, now)
	}
	if d.link == nil || d.link.id != p.Link {
		return do // an older crew must begin nothing that the Hello has not named
	}

	for _, w := range d.link.hear(p, now) {
		switch j := d.jobs[w.Ticket]; {
		case w.Kind == Begin && d.slots[w.Task.Type] == 0:
			d.say(Word{Kind: Refused, Ticket: w.Ticket})
		case w.Kind == Begin && j == nil:
			d.jobs[w.Ticket] = &Job{Task: w.Task, Began: now, ticket: w.Ticket, holds: w.Task.Holds}
			do.Begin = append(do.Begin, d.jobs[w.Ticket])
		case w.Kind == Cancel && j != nil:
			do.Cancel = append(do.Cancel, j)
		case w.Kind == Deliver && j != nil:
			j.release(&do)
		case w.Kind == Vouch && j != nil:
			j.Task.SoleOn = p.Link
		}
	}
	return do
}

// greet begins a new link, and tells its crew all that an earlier one may have known.
func (d *Desk) greet(crew vnode.Member, id LinkID, now time.Duration) {
	d.link = &link{id: id, peer: crew, toCrew: true}
	d.oldest = LinkID{id.Term, id.Assignment + 1}
	d.orphanAt = 0

	for _, j := range d.jobs {
		running := Word{Kind: Running, Ticket: j.ticket, Task: j.Task, Age: now - j.Began}
		running.Task.Request = nil
		d.say(running)
	}
	d.say(Word{Kind: Hello, Slots: d.slots, Leaves: d.leaves, Results: d.resultsFor(crew)})
	for _, j := range d.jobs {
		if !j.Runs() {
			d.say(*j.returned)
		} else if j.missed {
			d.say(Word{Kind: Missed, Ticket: j.ticket})
		}
	}
}

// resultsFor returns [Word].Results.
func (d *Desk) resultsFor(crew vnode.Member) map[string]string {
	if crew.AppVersion == d.self.AppVersion || d.ResultSince == nil {
		return nil
	}
	all := map[string]string{}
	for typeName := range d.slots {
		if digest := d.ResultSince(typeName, crew.AppVersion); digest != "" {
			all[typeName] = digest
		}
	}
	return all
}

func (d *Desk) say(w Word) {
	if d.link != nil {
		d.link.say(w)
	}
}

// Follow takes a record, which ends the links of earlier terms, and those of a member that it leaves out.
func (d *Desk) Follow(term uint64, a vnode.Assignment, now time.Duration) (do Effects) {
	valid := LinkID{Term: term}
	if !slices.ContainsFunc(a.Members, func(m vnode.Member) bool { return isSame(m, d.self) }) {
		valid.Assignment = a.Version
	}
	if d.oldest.before(valid) {
		d.oldest = valid
	}
	if d.link != nil && d.link.id.before(valid) {
		d.link = nil
		d.orphanAt = now + OrphanedAfter
		d.releaseAll(&do)
	}
	return do
}

// Tell takes what has become of a job: Refused, Failed, Returned or Stored.
func (d *Desk) Tell(j *Job, w Word) (do Effects) {
	w.Ticket = j.ticket
	d.say(w)
	if w.Kind != Returned {
		delete(d.jobs, j.ticket)
		return do
	}

	j.returned = &w
	j.Task.Request = nil // only the bytes of outcomes are bounded
	if !j.holds {
		do.Deliver = []*Job{j}
	}
	return do
}

// Miss takes the news that a job has missed its heartbeat, and has not returned.
func (d *Desk) Miss(j *Job) {
	j.missed = true
	d.say(Word{Kind: Missed, Ticket: j.ticket})
}

// Leave refuses all further tasks.
func (d *Desk) Leave() (do Effects) {
	if len(d.slots) > 0 {
		d.slots = nil
		d.leaves = true
		d.say(Word{Kind: Leaving})
	}
	d.releaseAll(&do)
	return do
}

// releaseAll lets no outcome wait for a Deliver, which may never come.
func (d *Desk) releaseAll(do *Effects) {
	for _, j := range d.jobs {
		j.release(do)
	}
}

func (j *Job) release(do *Effects) {
	if j.holds && !j.Runs() {
		do.Deliver = append(do.Deliver, j)
	}
	j.holds = false
}

// Tick cancels the jobs that no crew has asked for in time.
func (d *Desk) Tick(now time.Duration) (do Effects) {
	if d.orphanAt != 0 && now >= d.orphanAt {
		d.orphanAt = 0
		do.Cancel = slices.Collect(d.Jobs())
	}
	return do
}

// Due returns the packets to send, and whether time alone may bring more, or work for [Desk.Tick].
func (d *Desk) Due(now time.Duration) (all []Packet, more bool) {
	if d.link == nil {
		return nil, d.orphanAt != 0 && len(d.jobs) > 0
	}
	return d.link.appendDue(nil, now), !d.link.isQuiet()
}

// IsHeard reports whether no word waits for its confirmation.
func (d *Desk) IsHeard() bool { return d.link == nil || d.link.isQuiet() }

// Slots returns those that the member offers for a type.
func (d *Desk) Slots(typeName string) int { return d.slots[typeName] }

// Jobs returns the jobs in no order.
func (d *Desk) Jobs() iter.Seq[*Job] { return maps.Values(d.jobs) }

// Longest returns the job with the most of its Timeout left, and that time; nil if none has any. Close
// waits for no other, so a function that hangs does not keep it.
func (d *Desk) Longest(now time.Duration) (longest *Job, left time.Duration) {
	for _, j := range d.jobs {
		if own := j.Task.Timeout - (now - j.Began); own > left {
			longest, left = j, own
		}
	}
	return longest, left
}

// closeReserve is what Close needs after the attempts, to hand its vnodes over.
const closeReserve = 30 * time.Second

// Patience returns how long a Close with some time left may wait for attempts.
func Patience(left time.Duration) time.Duration { return left - min(left/2, closeReserve) }
