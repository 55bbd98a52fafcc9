// Package calls decides when the calls of one type are tried. It has no goroutine and no clock: the
// scheduler of package dispatch passes the time, and runs the tries.
//
// A call is a small entry, without its request. It is in one of four states:
//
//	Add ──▶ ready ──Next──▶ running ──End──▶ ended ──Remove──▶
//	          ▲                │
//	          └── pausing ◀────┘ Fail
//
// Calls belong to groups, by default one for each entity. The groups with a call that is ready take
// turns; see group.go for how many tries each may run.
package calls

import (
	"iter"
	"maps"
	"math"
	"math/rand/v2"
	"time"

	"github.com/google/uuid"

	"github.com/sheaf-go/sheaf/internal/base/errkind"
)

// Limits are those of entity.CallLimits, with its defaults.
type Limits struct {
	Parallel    int
	PerGroup    int     // 0 for none
	Rate        float64 // 0 for none
	GiveUpAfter time.Duration
}

// Call is the entry of a call.
type Call struct {
	ID      uuid.UUID
	Key     string         // of its entity
	Failure *errkind.Error // of its last try; nil if none has failed
	Tries   uint32         // that have begun

	Marks

	state      state
	fixed      bool // its pause is not cut short
	hastened   bool // one of its pauses was cut short
	again      bool // it was added once more
	isRetry    bool // its running try counts in [groups].retries
	group      *group
	prev, next *Call         // among the ready ones of its group
	since, due time.Duration // when it was made, and when its pause ends
	from       time.Duration // when its GiveUpAfter begins to count
	expiryAt   int32         // index in the heap of expiries, while it waits
	ageAt      int32         // index in the heap of ages, while it waits
	pauseAt    int32         // index in a heap of pauses
}

// Marks is what the scheduler keeps with a call. The queue does not read it.
type Marks struct {
	SeenAs     string // the id that its function gets, if that is not its own
	StopAt     int64  // the deadline of its step, in milliseconds since 1970; 0 for none
	Report     uint32 // the number of the newest report of its progress
	Lived      uint32 // the most seconds that an unfinished try has lasted
	Aborted    bool   // it is stopped by something that also cancels its try
	Announced  bool   // Unfinished counts a try that may still run
	Unfinished uint8  // tries in a row that have begun, and are not known to have ended
	Unreported bool   // its entity does not know of its last try
	Doubled    bool   // its tries have reached a power of two since the last report
	ReportDue  bool   // a report waits for room in the outbox
	NamedPause bool   // the error of its last try has named the pause
	Stopped    bool   // by its entity: it gets no further try
	Inherited  bool   // an earlier coordinator may have tried it
	Tried      bool   // its function has returned in this term
	Answered   bool   // its outcome is on the way to its entity
	Succeeded  bool   // that is a result
	Step       bool   // a command waits for it, and may compensate after a failure
	Crowded    bool   // it counts among the many calls of its entity
	Doubted    bool   // the coordinator reads its entity before a member gets it
}

type state uint8

const (
	ready state = iota
	pausing
	running
	aside
	ended
	removed
)

// Queue holds the calls of one type. Its times are those of a clock that nobody sets.
type Queue struct {
	limits Limits
	byID   map[uuid.UUID]*Call
	most   int // calls that byID has held at once
	groups groups
	ages   ranked[Call] // the calls that wait
	pauses [2]ranked[Call]
	rateAt time.Duration // time of the next try that the rate allows
	pace   Pace          // of the functions; see [Queue.Admit]
	credit int           // pauses that may be cut short, since retries succeed

	expiries ranked[Call]  // the calls that wait, if they can be given up
	resumed  time.Duration // no GiveUpAfter counts from an earlier time

	running, failing, aside int
}

// The heaps of pauses.
const (
	flexible = iota
	fixed
)

// New returns an empty queue.
func New(l Limits) *Queue {
	return &Queue{
		limits: l, byID: map[uuid.UUID]*Call{}, groups: newGroups(),
		ages: callsByAge(), pauses: [2]ranked[Call]{callsByPause(), callsByPause()},
		expiries: callsByExpiry(), resumed: math.MinInt64,
	}
}

// Add adds a call that was made at some time. If the queue has one with that id, this may be another,
// and takes its place when that is removed.
func (q *Queue) Add(id uuid.UUID, key, group string, since time.Duration) *Call {
	if c := q.byID[id]; c != nil {
		c.again = true
		return c
	}
	c := &Call{ID: id, Key: key, since: since, from: since, group: q.groups.join(group)}
	q.byID[id] = c
	q.most = max(q.most, len(q.byID))
	q.beginWait(c)
	q.makeReady(c)
	return c
}

// SetParallel changes that limit. The tries beyond it go on.
func (q *Queue) SetParallel(n int) { q.limits.Parallel = n }

// Find returns the call with an id; nil if there is none.
func (q *Queue) Find(id uuid.UUID) *Call { return q.byID[id] }

func (q *Queue) makeReady(c *Call) {
	c.state = ready
	q.groups.push(c)
}

// Next begins the try of a call; nil if none may begin now.
func (q *Queue) Next(now time.Duration) *Call {
	q.endPauses(now)
	if q.limits.Rate > 0 && now < q.rateAt {
		return nil
	}
	c := q.groups.pop(q.limits, q.limits.Parallel-q.running)
	if c == nil {
		return nil
	}
	if q.limits.Rate > 0 {
		q.rateAt = max(q.rateAt, now-rateSlack) + q.limits.interval()
	}
	q.endWait(c)
	c.state = running
	c.Tries++
	q.running++
	return c
}

// Admit returns how long a try must wait that is about to call its function. Tries begin at the rate,
// but those that have waited for their requests may get them at once. No further one begins meanwhile.
func (q *Queue) Admit(now time.Duration) time.Duration {
	if q.limits.Rate == 0 {
		return 0
	}
	at := q.pace.Reserve(q.limits, now)
	q.rateAt = max(q.rateAt, at)
	return max(at-now, 0)
}

// Retract takes back a try that has not called its function. Its call is ready again.
func (q *Queue) Retract(c *Call) {
	q.running--
	q.groups.free(c)
	if c.state != running {
		return
	}
	c.Tries--
	q.beginWait(c)
	q.makeReady(c)
}

// Occupy gives a call without a try a slot, whatever the limits, for a try that runs already.
func (q *Queue) Occupy(c *Call) {
	if c.state < running {
		q.unqueue(c)
		c.state = running
	}
	c.group.running++
	q.running++
}

// Postpone lets a waiting call pause until some time.
func (q *Queue) Postpone(c *Call, until time.Duration) {
	if c.state >= running {
		return
	}
	q.unqueue(c)
	c.state = pausing
	c.fixed = true
	c.due = until
	q.pausesOf(c).add(c)
	q.beginWait(c)
}

// unqueue takes a waiting call out of its line or its pause.
func (q *Queue) unqueue(c *Call) {
	if c.state == ready {
		q.groups.unlink(c)
	} else {
		q.pausesOf(c).remove(c)
	}
	q.endWait(c)
}

// endPauses makes the calls ready whose pauses are over. Each retry that succeeds also cuts two pauses
// short, so a service that is back is busy at once, and one that is down gets no more than before.
// A call gets that chance once: if it fails again, the successes of others say nothing about it.
func (q *Queue) endPauses(now time.Duration) {
	for i := range q.pauses {
		for all := &q.pauses[i]; all.Len() > 0; {
			c := all.first()
			if c.due > now {
				if i == fixed || q.credit == 0 {
					break
				}
				q.credit--
				c.hastened = true
			}
			all.remove(c)
			q.makeReady(c)
		}
	}
	q.credit = 0
}

// The pause after a failed try doubles from the first to the longest. Up to half of it is left out by
// chance, so that calls which have failed together are not tried together.
const (
	firstPause   = time.Second
	longestPause = 32 * time.Second
)

// Fail ends the try of a call, which is tried again after a pause: the given one, unless that is 0.
func (q *Queue) Fail(c *Call, why *errkind.Error, pause, now time.Duration) {
	if !q.release(c, false) {
		return
	}
	q.Blame(c, why)
	c.fixed = pause > 0 || c.hastened
	if pause > 0 {
		pause += rand.N(min(pause/10, longestPause) + 1)
	} else {
		pause = min(firstPause<<min(c.Tries-1, 10), longestPause)
		pause -= rand.N(pause / 2)
	}
	c.state, c.due = pausing, now+pause
	c.from = c.since // it has had its chance
	q.pausesOf(c).add(c)
	q.beginWait(c)
}

// Blame records why a call is failing, also while its try has yet to end.
func (q *Queue) Blame(c *Call, why *errkind.Error) {
	if c.state > running {
		return
	}
	if c.Failure == nil {
		q.failing++
	}
	c.Failure = why
	c.group.failing = true
}

// Excuse follows a Fail that says nothing about the call's group, which therefore may use all slots.
func (*Queue) Excuse(c *Call) { c.group.failing = false }

// Finish ends the try of a call with an outcome. It reports false if the call had ended already.
func (q *Queue) Finish(c *Call) bool {
	if !q.release(c, true) {
		return false
	}
	if c.Failure != nil {
		q.credit += 2
	}
	q.End(c)
	return true
}

// release frees the slot of a try, and reports whether its call still runs.
func (q *Queue) release(c *Call, answered bool) bool {
	q.running--
	q.groups.release(c, answered)
	return c.state == running
}

// End ends a call without a try. One that is in progress keeps its slot until it ends too.
func (q *Queue) End(c *Call) {
	switch c.state {
	case ready, pausing:
		q.unqueue(c)
	case running:
	case aside:
		q.aside--
	case ended, removed:
		return
	}
	if c.Failure != nil {
		q.failing--
	}
	c.state = ended
}

// Reopen makes a call ready again whose outcome may not count. It reports false if it was removed.
func (q *Queue) Reopen(c *Call) bool {
	if c.state != ended {
		return false
	}
	c.Failure = nil
	q.beginWait(c)
	q.makeReady(c)
	return true
}

// Remove forgets a call, once its entity no longer has it. It reports whether another takes its place.
func (q *Queue) Remove(c *Call, now time.Duration) (again bool) {
	if c.state == removed {
		return false
	}
	q.End(c)
	c.state = removed
	delete(q.byID, c.ID)
	q.groups.leave(c.group)
	if c.again {
		next := q.Add(c.ID, c.Key, c.group.name, now)
		next.StopAt = c.StopAt
		next.Step = c.Step
		next.Doubted = true
	}
	if len(q.byID) == 0 && q.most > 1024 { // maps do not shrink
		q.byID, q.most = map[uuid.UUID]*Call{}, 0
		q.groups.shrink()
	}
	return c.again
}

func (q *Queue) pausesOf(c *Call) *ranked[Call] {
	if c.fixed {
		return &q.pauses[fixed]
	}
	return &q.pauses[flexible]
}

// Deadline returns the next time after now at which a call may be tried or given up; false if only
// the end of a try or a new call can bring that about.
func (q *Queue) Deadline(now time.Duration) (at time.Duration, has bool) {
	consider := func(t time.Duration) {
		if t > now && (!has || t < at) {
			at, has = t, true
		}
	}
	for _, all := range q.pauses {
		if all.Len() > 0 {
			consider(all.first().due)
		}
	}
	if q.ages.Len() > 0 {
		consider(q.rateAt)
	}
	if c := q.expiries.first(); c != nil {
		consider(q.expiry(c))
	}
	return at, has
}

// Counts describes a queue.
type Counts struct{ Waiting, Running, Failing int }

// Counts returns the numbers of calls. A call that has ended may still run.
func (q *Queue) Counts() Counts { return Counts{q.ages.Len() + q.aside, q.running, q.failing} }

// Oldest returns the call that has waited longest since it was made; nil if none waits.
func (q *Queue) Oldest() *Call { return q.ages.first() }

// Pausing returns a call whose last try has failed; nil if none pauses.
func (q *Queue) Pausing() *Call {
	for _, all := range q.pauses {
		if all.Len() > 0 {
			return all.first()
		}
	}
	return nil
}

// Group returns the name of the call's group.
func (c *Call) Group() string { return c.group.name }

// Since returns when the call was made.
func (c *Call) Since() time.Duration { return c.since }

// Age returns the time since the call was made.
func (c *Call) Age(now time.Duration) time.Duration { return max(now-c.since, 0) }

// Ended reports whether the call needs no further try.
func (c *Call) Ended() bool { return c.state >= ended }

// PauseLeft returns the time until the pause of the call ends; 0 if it has none.
func (c *Call) PauseLeft(now time.Duration) time.Duration {
	if c.state != pausing && c.state != aside {
		return 0
	}
	return max(c.due-now, 0)
}

// All returns the calls in no order.
func (q *Queue) All() iter.Seq[*Call] { return maps.Values(q.byID) }
