package protocol

import (
	"cmp"
	"time"

	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/vnode"
)

// The time-out of an attempt doubles up to maxBackoff times, and further while it is below ampleTime: no setting is too short for a store.
const (
	maxBackoff = 4
	ampleTime  = 15 * time.Second
)

// attemptTiming decides when an attempt is opened, and how long it may take.
type attemptTiming struct {
	interval time.Duration // see [CoordinatorLimits]
	timeout  time.Duration
	wakes    bool          // the app has wake-ups
	open     *attempt      // nil if there is none
	number   uint64        // highest attempt number ever opened
	due      time.Duration // time at which the next attempt may be opened without a hurry
	backoff  uint          // attempts that were given up since the last seal, as far as they double the time-out
	waits    time.Duration // time at which the first attempt since the last seal was opened; 0 before that
	stalled  bool          // an attempt was given up when epochs had waited for a whole time-out, and none was sealed since
	wanted   bool          // state has changed since the last barrier
	hurry    bool          // the next wanted epoch is opened without waiting for interval
}

// begin opens an attempt with the next number, based on the newest record. Its seal carries out the plan, if that is not nil.
func (t *attemptTiming) begin(rec *backend.Record, plan *Plan, bases bool, now time.Duration) {
	t.number = max(t.number, rec.High) + 1
	t.open = &attempt{
		id:       vnode.Attempt{Term: rec.Term, Number: t.number, Version: rec.Assignment.Version},
		hurried:  t.hurry,
		opened:   now,
		deadline: now + t.timeout<<t.backoff,
		latest:   now + max(t.timeout<<maxBackoff, ampleTime),
		cuts:     make(map[string]CutNamed, len(rec.Assignment.Sources)),
		captures: map[vnode.ID]*captured{},
		accepted: map[string]vnode.Millis{},
		plan:     plan,
		bases:    bases,
		wakes:    t.wakes,
	}

	t.wanted = false
	t.hurry = false
	t.due = now + t.interval
	t.waits = cmp.Or(t.waits, now, 1)
}

// sealed ends the open attempt with its seal.
func (t *attemptTiming) sealed() {
	t.open = nil
	t.backoff = 0
	t.waits = 0
	t.stalled = false
}

// end gives up the open attempt. Another epoch is then wanted, since the captured changes are not sealed.
func (t *attemptTiming) end() {
	if t.open != nil {
		t.hurry = t.hurry || t.open.hurried
		t.open = nil
		t.wanted = true
	}
}

// abort gives up the open attempt since its time is over. The next ones have more time.
func (t *attemptTiming) abort(now time.Duration) {
	t.stalled = t.stalled || !t.open.failed || now-t.waits >= t.timeout
	if t.backoff < maxBackoff || t.timeout<<t.backoff < ampleTime {
		t.backoff++
	}
	t.end()
}

// work lets the time-out of an attempt start again, up to a bound, since a member is working on its captures.
func (t *attemptTiming) work(a vnode.Attempt, now time.Duration) {
	if t.open != nil && t.open.id == a {
		t.open.worked = true
		t.open.deadline = max(t.open.deadline, min(now+t.timeout, t.open.latest))
	}
}

// advance gives the open attempt its whole time again, since a segment with further vnodes has arrived. A large state needs many.
func (t *attemptTiming) advance(now time.Duration) {
	if a := t.open; !a.failed {
		a.deadline = max(a.deadline, now+t.timeout<<t.backoff)
		a.latest = now + max(t.timeout<<maxBackoff, ampleTime)
	}
}

// fail lets the open attempt end soon instead of at its deadline, if it is a; a zero attempt means the open one.
func (t *attemptTiming) fail(a vnode.Attempt, now time.Duration) {
	if t.open == nil {
		return
	}

	if a.IsZero() || t.open.id == a {
		t.open.deadline = min(t.open.deadline, now+t.interval<<min(t.backoff, maxBackoff))
		t.open.latest = t.open.deadline // members that still work on it no longer extend the deadline
		t.open.failed = true
	}
}
